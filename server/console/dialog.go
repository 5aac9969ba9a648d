package console

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// maxDialogBytes limits the form of a dialog. A filter or a message triples in its encoding.
const maxDialogBytes = 128 << 10

// dialog is a page with one form, which makes one change. One function builds the dialog for both
// GET and POST, and passes it to visit.ask.
type dialog struct {
	Section  string // the list above the dialog
	Subject  link   // the thing that changes; zero: it does not exist yet
	Title    string
	Question string
	Text     string
	Warning  string // names a loss
	Fields   []field
	Button   string
	Danger   bool   // the button deletes something
	Back     string // URL
	Problem  *plainError
	// State describes the thing that the dialog is about. The form sends it back, and ask refuses
	// the change if the state is another one by then.
	State string
}

// AboutTopics says whether the names in the dialog are those of topics and groups. See markName.
func (d *dialog) AboutTopics() bool { return d.Section != "users" && d.Section != "exchanges" }

// fingerprint returns a short State for any texts.
func fingerprint(texts ...string) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Appendf(nil, "%q", texts)))
}

type link struct{ Text, URL string }

// field is an input of a dialog.
type field struct {
	Name, Label string
	Kind        string // text if empty; number, password, checkbox, textarea, select, hidden or username
	Value       string // a checkbox with any value is checked
	Example     string
	Help        string   // below the label
	Options     []string // of a select
	Required    bool
	Half        bool // it shares its row with the next field
}

// errConfirm makes ask show the dialog again, because it has got a warning to confirm.
var errConfirm = errors.New("not confirmed yet")

// ask shows a dialog. For a POST it calls change instead, and goes to the URL that change returns.
// After an error it shows the dialog again with the values as they were typed, except passwords.
func (v *visit) ask(d *dialog, change func(form url.Values) (next string, err error)) error {
	status := http.StatusOK
	if v.r.Method == http.MethodPost {
		v.r.Body = http.MaxBytesReader(v.w, v.r.Body, maxDialogBytes)
		if err := v.r.ParseForm(); err != nil {
			return badInput("This form is damaged or too large", "Open the page again.")
		}
		for i := range d.Fields {
			if f := &d.Fields[i]; f.Kind != "password" {
				f.Value = v.r.PostForm.Get(f.Name)
			}
		}
		next, err := d.submit(v.r.PostForm, change)
		if err == nil {
			redirect(v.w, v.r, next)
			return nil
		}
		if !errors.Is(err, errConfirm) {
			d.Problem = explain(err)
			status = d.Problem.Status
		}
	}
	section := d.Section
	if section == "exchanges" { // their list is a tab of the queues
		section = "queues"
	}
	v.show(status, "dialog", section, d.Title, d)
	return nil
}

// submit calls change, unless the form answers an outdated question.
func (d *dialog) submit(form url.Values, change func(url.Values) (string, error)) (next string, err error) {
	if form.Has("state") && form.Get("state") != d.State {
		return "", &plainError{http.StatusConflict, "This has changed since you opened the page", "Nothing was done. Read the page again."}
	}
	return change(form)
}

// typed returns a field of a form without the spaces around it.
func typed(form url.Values, name string) string { return strings.TrimSpace(form.Get(name)) }

// positive reads a field with a number from 1 on. For an empty field it returns unset.
func positive[N int16 | int32](form url.Values, name string, unset N) (N, error) {
	text := typed(form, name)
	if text == "" {
		return unset, nil
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 1 || int64(N(n)) != n {
		return 0, badInput("“"+text+"” is no number of "+name, "Write a whole number from 1 on.")
	}
	return N(n), nil
}

// sizeFields ask for the partitions and replicas of a topic or queue, and readSize reads them.
func sizeFields() []field {
	return []field{
		{Name: "partitions", Label: "Partitions", Kind: "number", Example: "default", Half: true},
		{Name: "replicas", Label: "Replicas", Kind: "number", Example: "default", Half: true},
	}
}

func readSize(form url.Values) (partitions int32, replicas int16, err error) {
	if partitions, err = positive[int32](form, "partitions", -1); err == nil {
		replicas, err = positive[int16](form, "replicas", -1)
	}
	return partitions, replicas, err
}
