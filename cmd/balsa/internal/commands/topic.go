package commands

import "balsa/cmd/balsa/internal/recordcmd"

type topicCmd struct {
	Create   topicCreateCmd      `cmd:"" help:"Create topics."`
	List     topicListCmd        `cmd:"" help:"List topics."`
	Describe topicDescribeCmd    `cmd:"" help:"Show the partitions, offsets and configs of topics."`
	Alter    topicAlterCmd       `cmd:"" help:"Add partitions, set and delete configs."`
	Reassign topicReassignCmd    `cmd:"" help:"Choose the nodes of partitions, or the number of replicas."`
	Export   recordcmd.ExportCmd `cmd:"" help:"Write a topic with its configs to a file."`
	Import   recordcmd.ImportCmd `cmd:"" help:"Create a topic from a file of topic export."`
	Delete   topicDeleteCmd      `cmd:"" help:"Delete topics and their records."`
}
