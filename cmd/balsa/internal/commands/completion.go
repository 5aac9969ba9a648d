package commands

import (
	"fmt"

	"balsa/cmd/balsa/internal/cli"
)

// completionCmd prints a script that makes a shell complete command lines of balsa. The scripts ask
// `balsa complete` for the words, so they need no change when commands do.
type completionCmd struct {
	Shell string `arg:"" enum:"bash,zsh,fish" help:"bash, zsh or fish."`
}

// Help is shown below the argument.
func (c *completionCmd) Help() string {
	return `To have it in every shell, add one line to its startup file:
  bash  ~/.bashrc                   source <(balsa completion bash)
  zsh   ~/.zshrc, after compinit    source <(balsa completion zsh)
  fish  ~/.config/fish/config.fish  balsa completion fish | source`
}

// Run prints the script.
func (c *completionCmd) Run(std *cli.Streams) error {
	_, err := fmt.Fprint(cli.Verbatim(std.Out), completionScripts[c.Shell])
	return err
}

// Each script passes the words up to the cursor, and completes names of files if `balsa complete`
// prints nothing. Bash also breaks words at = and :, for example --brokers=localhost:9092 into five
// parts. So its script joins parts without a space between them, and removes all but the last part
// from the completions. Unlike the other shells, bash does not quote a completion. So its script does,
// and removes the backslashes from the word at the cursor. Zsh sources the script, or loads it as a
// function from its fpath at the first use: then the script itself has to complete, too.
var completionScripts = map[string]string{
	"bash": `_balsa() {
	local line part rest=$COMP_LINE before
	local -a words=()
	for part in "${COMP_WORDS[@]:0:COMP_CWORD+1}"; do
		if [[ ${#words[@]} -eq 0 || -z $rest || $rest == [[:space:]]* ]]; then
			words+=("$part")
		else
			words[${#words[@]}-1]+=$part
		fi
		rest=${rest#*"$part"}
	done
	IFS= read before <<<"${words[${#words[@]}-1]}"
	words[${#words[@]}-1]=$before
	before=${before%"${before##*[=:]}"}
	COMPREPLY=()
	while IFS= read -r line; do
		line=${line%%$'\t'*}
		printf -v line %q "${line#"$before"}"
		COMPREPLY+=("$line")
	done < <(balsa complete -- "${words[@]:1}" 2>/dev/null)
}
complete -o default -F _balsa balsa
`,
	"zsh": `#compdef balsa
_balsa() {
	local line
	local -a words_found described
	while IFS= read -r line; do
		words_found+=("${line%%$'\t'*}")
		described+=("${line/$'\t'/  -- }")
	done < <(balsa complete -- "${(@)words[2,CURRENT]}" 2>/dev/null)
	if (( $#words_found )); then
		compadd -l -d described -a words_found
	else
		_files
	fi
}
if [[ $funcstack[1] == _balsa ]]; then
	_balsa
else
	compdef _balsa balsa
fi
`,
	"fish": `function __balsa_words
	set -l typed (commandline -opc) (commandline -ct)
	balsa complete -- $typed[2..-1] 2>/dev/null
end
complete -c balsa -n 'test -n "$(__balsa_words)"' -f -a '(__balsa_words)'
`,
}
