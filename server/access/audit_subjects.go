package access

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"balsa/protocol/parts"
	"balsa/protocol/rules/routing"
)

// subjectsOf returns what an administrative request changes, without values of configs and without
// secrets. Other requests are not administrative.
func subjectsOf(request kmsg.Request) (subjects []string, administrative bool) {
	add := func(kind, name string) { subjects = append(subjects, kind+" "+short(name)) }
	switch req := request.(type) {
	case *kmsg.CreateTopicsRequest:
		for _, t := range req.Topics {
			add("topic", t.Topic)
		}
	case *kmsg.DeleteTopicsRequest:
		for _, name := range req.TopicNames {
			add("topic", name)
		}
		for _, t := range req.Topics {
			if t.Topic != nil {
				add("topic", *t.Topic)
			} else {
				add("topic with id", fmt.Sprintf("%x", t.TopicID))
			}
		}
	case *kmsg.CreatePartitionsRequest:
		for _, t := range req.Topics {
			add("topic", t.Topic)
		}
	case *kmsg.DeleteRecordsRequest:
		for _, t := range req.Topics {
			add("topic", t.Topic)
		}
	case *kmsg.ElectLeadersRequest:
		for _, t := range req.Topics {
			add("topic", t.Topic)
		}
	case *kmsg.AlterPartitionAssignmentsRequest:
		for _, t := range req.Topics {
			add("topic", t.Topic)
		}
	case *kmsg.AlterConfigsRequest:
		for _, r := range req.Resources {
			add(configKind(r.ResourceType), r.ResourceName+keys(r.Configs, func(c kmsg.AlterConfigsRequestResourceConfig) string { return c.Name }))
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		if ops := routing.OperationsIn(req); len(ops) > 0 && len(req.Resources) == 0 {
			return routingSubjects(ops)
		}
		for _, r := range req.Resources {
			add(configKind(r.ResourceType), r.ResourceName+keys(r.Configs,
				func(c kmsg.IncrementalAlterConfigsRequestResourceConfig) string { return c.Name }))
		}
	default:
		return otherSubjects(request)
	}
	return subjects, true
}

// otherSubjects is subjectsOf for requests that change neither topics nor configs.
func otherSubjects(request kmsg.Request) (subjects []string, administrative bool) {
	add := func(kind, name string) { subjects = append(subjects, kind+" "+short(name)) }
	switch req := request.(type) {
	case *kmsg.CreateACLsRequest:
		for _, c := range req.Creations {
			add("ACL", fmt.Sprintf("%s %s %s %s %s for %s", c.PermissionType, c.Operation, c.ResourcePatternType, c.ResourceType, c.ResourceName,
				c.Principal))
		}
	case *kmsg.DeleteACLsRequest:
		for _, f := range req.Filters {
			add("ACLs", fmt.Sprintf("%s %s %s %s %s for %s", f.PermissionType, f.Operation, f.ResourcePatternType, f.ResourceType,
				orAny(f.ResourceName), orAny(f.Principal)))
		}
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		for _, user := range parts.SCRAMUsers(req) {
			add("user", user)
		}
	case *kmsg.AlterClientQuotasRequest:
		for _, e := range req.Entries {
			for _, entity := range e.Entity {
				if entity.Name == nil {
					add("quotas of each", entity.Type)
				} else {
					add("quotas of "+entity.Type, *entity.Name)
				}
			}
		}
	case *kmsg.DeleteGroupsRequest:
		for _, g := range req.Groups {
			add("group", g)
		}
	case *kmsg.OffsetDeleteRequest:
		add("group", req.Group)
	case *kmsg.AlterShareGroupOffsetsRequest:
		add("group", req.GroupID)
	case *kmsg.DeleteShareGroupOffsetsRequest:
		add("group", req.GroupID)
	case *kmsg.UnregisterBrokerRequest:
		add("broker", fmt.Sprint(req.BrokerID))
	case *kmsg.UpdateFeaturesRequest:
		for _, f := range req.FeatureUpdates {
			add("feature", f.Feature)
		}
	case *kmsg.CreateDelegationTokenRequest:
		if req.OwnerPrincipalName != nil {
			add("owner", *req.OwnerPrincipalName)
		}
	case *kmsg.RenewDelegationTokenRequest, *kmsg.ExpireDelegationTokenRequest, *kmsg.AlterReplicaLogDirsRequest, *kmsg.WriteTxnMarkersRequest:
	default:
		return nil, false
	}
	return subjects, true
}

// orAny returns the name that a filter is for.
func orAny(name *string) string {
	if name == nil {
		return "any"
	}
	return *name
}

func configKind(kind kmsg.ConfigResourceType) string {
	return strings.ToLower(strings.ReplaceAll(kind.String(), "_", " "))
}

// keys lists the names of configs, in brackets.
func keys[C any](configs []C, name func(C) string) string {
	names := make([]string, len(configs))
	for i, c := range configs {
		names[i] = short(name(c))
	}
	return " (" + list(names) + ")"
}

// resultOf returns the names of all errors in a response, or "done".
func resultOf(resp kmsg.Response) string {
	errors := routingErrors(resp)
	var walk func(v reflect.Value)
	walk = func(v reflect.Value) {
		if v.Kind() != reflect.Struct {
			return
		}
		for i := range v.NumField() {
			switch f := v.Field(i); {
			case v.Type().Field(i).Name == "ErrorCode" && f.Int() != 0:
				if name := errorName(int16(f.Int())); !slices.Contains(errors, name) {
					errors = append(errors, name)
				}
			case f.Kind() == reflect.Slice:
				for j := range f.Len() {
					walk(f.Index(j))
				}
			}
		}
	}
	walk(reflect.ValueOf(resp).Elem())
	if len(errors) == 0 {
		return "done"
	}
	return strings.Join(errors, ", ")
}

func errorName(code int16) string {
	if err := kerr.TypedErrorForCode(code); err != nil {
		return err.Message
	}
	return fmt.Sprint("error ", code)
}
