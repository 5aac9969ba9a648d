#!/usr/bin/env bash
# A balsa cluster on this machine, for trying and testing. Each node has its own process, data directory and log file.
#
#   scripts/cluster.sh up [--nodes N] [--base-port P] [--dir D] [--secure] [--sqs] [--amqp] [--management] [--registry]
#                         [-- SERVER FLAGS...]
#   scripts/cluster.sh down | status | wipe          stop all nodes | show health | stop all and delete the data
#   scripts/cluster.sh kill N | stop N | start N     kill -9 | SIGTERM and wait | start again and wait
#   scripts/cluster.sh add | remove N                one node more, with its share of the partitions | drain, remove and stop one
#   scripts/cluster.sh logs N                        print the log of a node
#
# `up` prints bootstrap=host:port,... when the cluster serves, and nothing else on standard output. Node N listens for
# clients on 127.0.0.1:(P+N) and for the other nodes on 127.0.0.1:(P+100+N). The defaults are 3 nodes, 19090, .cluster.
# With --sqs, node N also serves clients of Amazon SQS, on 127.0.0.1:(P+200+N). Its admin port is 127.0.0.1:(P+300+N).
# With --amqp, node N also serves clients of RabbitMQ, on 127.0.0.1:(P+400+N).
# With --management, it serves the reading half of RabbitMQ's management API, on 127.0.0.1:(P+500+N).
# With --registry, it serves the schema registry, on 127.0.0.1:(P+600+N).
# With --secure, clients need TLS and a user. Commands of balsa connect as the user admin: `up` keeps its password in the
# profile cluster-P, and `wipe` deletes it.
# If the directory has a cluster already, `up` starts it again with the nodes, ports and flags that it had. The binary
# is the one that BALSA_BINARY names, or the balsa that was installed with this script. In a checkout it is built if it
# is missing. The script ends only processes that it has started, and checks first that the pid is still the node's.
set -euo pipefail

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)
binary=${BALSA_BINARY:-$root/bin/balsa}
unset BALSA_BINARY # the server refuses BALSA_ variables that it does not know

die() { echo "cluster.sh: $*" >&2; exit 1; }
note() { echo "$*" >&2; }

usage() { sed -n '2,/^set /{/^set /d;s/^# \{0,1\}//;p;}' "${BASH_SOURCE[0]}"; }

command=${1:-help}
[ $# -gt 0 ] && shift
node=
nodes=   # the highest id
initial= # how many began the cluster; those after joined it
removed=()
base_port=
secure=
sqs=
amqp=
management=
registry=
dir=.cluster
server_flags=()
while [ $# -gt 0 ]; do
	case $1 in
	--nodes | --base-port | --dir)
		[ $# -ge 2 ] || die "$1 needs a value"
		case $1 in
		--nodes) nodes=$2 ;;
		--base-port) base_port=$2 ;;
		--dir) dir=$2 ;;
		esac
		shift 2
		;;
	--nodes=* | --base-port=* | --dir=*)
		value=${1#*=}
		case $1 in
		--nodes=*) nodes=$value ;;
		--base-port=*) base_port=$value ;;
		--dir=*) dir=$value ;;
		esac
		shift
		;;
	--secure)
		secure=1
		shift
		;;
	--sqs)
		sqs=1
		shift
		;;
	--registry)
		registry=1
		shift
		;;
	--management)
		management=1
		shift
		;;
	--amqp)
		amqp=1
		shift
		;;
	--)
		shift
		server_flags=("$@")
		break
		;;
	-*) die "unknown option $1; see 'scripts/cluster.sh help'" ;;
	*)
		[ -z "$node" ] || die "unexpected argument $1"
		node=$1
		shift
		;;
	esac
done

# The settings of `up` are stored in the directory, so the other commands need only --dir.
state=$dir/cluster.conf
load() {
	[ -f "$state" ] || die "no cluster in $dir; start one with 'scripts/cluster.sh up'"
	while IFS='=' read -r key value; do
		case $key in
		nodes) nodes=$value ;;
		initial) initial=$value ;;
		removed) removed+=("$value") ;;
		base_port) base_port=$value ;;
		secure) secure=$value ;;
		sqs) sqs=$value ;;
		amqp) amqp=$value ;;
		management) management=$value ;;
		registry) registry=$value ;;
		flag) server_flags+=("$value") ;;
		esac
	done <"$state"
	initial=${initial:-$nodes}
}

# ids prints the numbers of the nodes that were not removed.
ids() {
	local i gone
	for ((i = 1; i <= nodes; i++)); do
		for gone in ${removed[@]+"${removed[@]}"}; do [ "$gone" != "$i" ] || continue 2; done
		echo "$i"
	done
}
size() { echo $((nodes - ${#removed[@]})); }

number() { [[ $1 =~ ^[0-9]+$ ]] || die "$2 must be a number, not '$1'"; }
client_address() { echo "127.0.0.1:$((base_port + $1))"; }
peer_address() { echo "127.0.0.1:$((base_port + 100 + $1))"; }

bootstrap() {
	local list='' i
	for i in $(ids); do list+=${list:+,}$(client_address "$i"); done
	echo "$list"
}

peers() {
	local list='' i
	for ((i = 1; i <= initial; i++)); do list+=${list:+,}$i@$(peer_address "$i"); done
	echo "$list"
}

# seeds prints the peer addresses of the other nodes, for the --join of node $1.
seeds() {
	local list='' i
	for i in $(ids); do [ "$i" = "$1" ] || list+=${list:+,}$(peer_address "$i"); done
	echo "$list"
}

# pid_of prints the pid of node $1 if that process runs and is really the node. The system reuses
# pids, so the file may name another process, especially after a reboot.
pid_of() {
	local pid
	pid=$(cat "$dir/$1/pid" 2>/dev/null) || return 1
	kill -0 "$pid" 2>/dev/null || return 1
	if [ -r "/proc/$pid/cmdline" ]; then
		tr '\0' ' ' <"/proc/$pid/cmdline" | grep -qF -- "--data-dir $dir/$1/data " || return 1
	fi
	echo "$pid"
}

check_node() {
	[ -n "$node" ] || die "$command needs the number of a node"
	number "$node" "the node"
	# Not a pipe to grep: grep ends at the first match, and then the command before it fails.
	[[ " $(ids | tr '\n' ' ')" == *" $node "* ]] || die "there is no node $node, only $(ids | tr '\n' ' ')"
}

# profile prints the name under which commands keep the user of a secure cluster.
profile() { echo "cluster-$base_port"; }

# token_for prints the token with which node $1 joins a secure cluster. The first node needs none,
# and neither does one that has joined.
token_for() {
	local i started=$SECONDS
	if [ "$1" = 1 ] && [ "$1" -le "$initial" ] || [ -f "$dir/$1/data/security/authority.pem" ]; then return; fi
	for i in $(ids); do
		[ "$i" != "$1" ] || continue
		# The first node has just been started.
		until [ "$i" != 1 ] || [ -f "$dir/1/data/security/authority.pem" ] || ! pid_of 1 >/dev/null || ((SECONDS - started > 10)); do sleep 0.05; done
		if [ -f "$dir/$i/data/security/authority.pem" ]; then
			"$binary" cluster invite --data-dir "$dir/$i/data" 2>/dev/null
			return
		fi
	done
}

# setsid, if the system has it, keeps Ctrl-C at the terminal from reaching the nodes.
detach=(nohup)
if command -v setsid >/dev/null; then detach=(setsid); fi

# launch starts node $1 in the background. The node outlives this script.
launch() {
	local i=$1
	mkdir -p "$dir/$i/data"
	if pid_of "$i" >/dev/null; then
		note "node $i already runs"
		return
	fi
	local others=(--peers "$(peers)")
	((i <= initial)) || others=(--join "$(seeds "$i")")
	others+=(--admin-listen "127.0.0.1:$((base_port + 300 + i))")
	[ -z "$sqs" ] || others+=(--sqs-listen "127.0.0.1:$((base_port + 200 + i))")
	[ -z "$amqp" ] || others+=(--amqp-listen "127.0.0.1:$((base_port + 400 + i))")
	[ -z "$management" ] || others+=(--amqp-management-listen "127.0.0.1:$((base_port + 500 + i))")
	[ -z "$registry" ] || others+=(--registry-listen "127.0.0.1:$((base_port + 600 + i))")
	if [ -n "$secure" ]; then
		others+=(--secure)
		BALSA_JOIN_TOKEN=$(token_for "$i") # not an argument, which others on this machine can read
		BALSA_PROFILE=$(profile)
		export BALSA_JOIN_TOKEN BALSA_PROFILE
	fi
	"${detach[@]}" "$binary" server --node-id "$i" --data-dir "$dir/$i/data" --listen "$(client_address "$i")" \
		--peer-listen "$(peer_address "$i")" "${others[@]}" ${server_flags[@]+"${server_flags[@]}"} \
		>>"$dir/$i/log" 2>&1 </dev/null &
	local pid=$!
	unset BALSA_JOIN_TOKEN
	echo $pid >"$dir/$i/pid"
	# Before the new process has replaced itself by the server, pid_of would not recognize it.
	until pid_of "$i" >/dev/null || ! kill -0 $pid 2>/dev/null || [ "$(state_of $pid)" = Z ]; do sleep 0.01; done
}

# await waits until $1 nodes serve. If a node ends meanwhile, it fails at once with the last lines
# of its log.
await() {
	local want=$1 started=$SECONDS i
	until "$binary" cluster status --brokers "$(bootstrap)" --nodes "$want" >"$dir/status" 2>&1; do
		for i in $(ids); do
			if [ -f "$dir/$i/pid" ] && ! pid_of "$i" >/dev/null; then
				tail -n 5 "$dir/$i/log" >&2
				die "node $i ended; its log is $dir/$i/log"
			fi
		done
		if ((SECONDS - started > 60)); then
			cat "$dir/status" >&2
			die "the cluster does not serve after 60 s"
		fi
		sleep 0.1
	done
}

await_node() {
	local started=$SECONDS
	until "$binary" topic list --brokers "$(client_address "$node")" >"$dir/status" 2>&1; do
		pid_of "$node" >/dev/null || { tail -n 5 "$dir/$node/log" >&2; die "node $node ended"; }
		((SECONDS - started <= 60)) || { cat "$dir/status" >&2; die "node $node does not serve after 60 s"; }
		sleep 0.1
	done
}

# halt ends node $1 with signal $2 and waits until the process is gone.
halt() {
	local pid
	if ! pid=$(pid_of "$1"); then
		rm -f "$dir/$1/pid"
		return 1
	fi
	kill "-$2" "$pid"
	while kill -0 "$pid" 2>/dev/null && [ "$(state_of "$pid")" != Z ]; do sleep 0.05; done
	rm -f "$dir/$1/pid"
}

# state_of prints Z for a process that has ended but that its parent has not waited for. It prints the state of each
# thread, because the first may end seconds before the last has closed the files and released the data directory.
state_of() { sed 's/.*) //;s/ .*//' "/proc/$1"/task/*/stat 2>/dev/null || true; }

running() {
	local n=0 i
	for i in $(ids); do if pid_of "$i" >/dev/null; then n=$((n + 1)); fi; done
	echo "$n"
}

stop_all() {
	local i pids=()
	for i in $(ids); do
		halt "$i" TERM &
		pids+=($!)
	done
	for i in ${pids[@]+"${pids[@]}"}; do wait "$i" || true; done
}

build() {
	if [ ! -x "$binary" ]; then
		[ -f "$root/go.mod" ] || die "there is no $binary; name a balsa with BALSA_BINARY"
		note "building $binary"
		make -C "$root" --no-print-directory build >&2
	fi
}

# up starts the cluster that the directory has, or a new one.
up() {
	local wanted=$nodes port=$base_port flags=(${server_flags[@]+"${server_flags[@]}"}) value
	[ -z "$wanted" ] || number "$wanted" --nodes
	[ -z "$port" ] || number "$port" --base-port
	if [ -f "$state" ]; then
		server_flags=()
		load
		[ "$(running)" -eq 0 ] || die "a cluster in $dir is running; stop it with 'scripts/cluster.sh down --dir $dir'"
		[ "${wanted:-$(size)}" -eq "$(size)" ] ||
			die "the cluster in $dir has $(size) nodes, not $wanted; start it without --nodes, then add or remove some, or wipe it"
	else
		nodes=${wanted:-3} initial=${wanted:-3}
		((nodes >= 1 && nodes <= 99)) || die "--nodes must be 1 to 99"
	fi
	base_port=${port:-${base_port:-19090}}
	[ ${#flags[@]} -eq 0 ] || server_flags=("${flags[@]}")
	build
	{
		printf '%s\n' "nodes=$nodes" "initial=$initial" "base_port=$base_port" "secure=$secure" "sqs=$sqs" "amqp=$amqp"
		[ -z "$management" ] || echo "management=$management"
		[ -z "$registry" ] || echo "registry=$registry"
		for value in ${removed[@]+"${removed[@]}"}; do echo "removed=$value"; done
		for value in ${server_flags[@]+"${server_flags[@]}"}; do echo "flag=$value"; done
	} >"$state"
	for value in $(ids); do launch "$value"; done
	await "$(size)"
	echo "bootstrap=$(bootstrap)"
}

# add starts another node and waits until it has its share of the partitions.
add() {
	((nodes < 99)) || die "there are 99 nodes already"
	nodes=$((nodes + 1))
	echo "nodes=$nodes" >>"$state" # the last one counts
	launch "$nodes"
	node=$nodes
	await_node
	"$binary" cluster add "$nodes" --brokers "$(bootstrap)"
	echo "bootstrap=$(bootstrap)"
}

# remove moves all partitions off a node, removes it from the cluster and stops it. Its data stays.
remove() {
	"$binary" cluster drain "$node" --brokers "$(bootstrap)"
	"$binary" cluster remove "$node" --brokers "$(bootstrap)"
	echo "removed=$node" >>"$state"
	halt "$node" TERM || true
	removed+=("$node")
	echo "bootstrap=$(bootstrap)"
}

[ "$command" = up ] || [ ! -d "$dir" ] || dir=$(cd "$dir" && pwd)
if [ "$command" = up ]; then
	mkdir -p "$dir"
	dir=$(cd "$dir" && pwd)
fi
state=$dir/cluster.conf

case $command in
up) up ;;
down)
	load
	stop_all
	;;
wipe)
	if [ -f "$state" ]; then
		load
		stop_all
		for ((i = 1; i <= nodes; i++)); do rm -rf "${dir:?}/$i"; done
		[ -z "$secure" ] || "$binary" profile remove "$(profile)" >/dev/null 2>&1 || true
		rm -f "$state" "$dir/status"
		rmdir "$dir" 2>/dev/null || true
	fi
	;;
status)
	load
	for i in $(ids); do
		if pid=$(pid_of "$i"); then note "node $i: pid $pid, $(client_address "$i")"; else note "node $i: not running"; fi
	done
	exec "$binary" cluster status --brokers "$(bootstrap)" --nodes "$(size)"
	;;
add)
	load
	build
	add
	;;
remove)
	load
	check_node
	build
	remove
	;;
kill)
	load
	check_node
	halt "$node" KILL || die "node $node does not run"
	;;
stop)
	load
	check_node
	halt "$node" TERM || die "node $node does not run"
	;;
start)
	load
	check_node
	build
	launch "$node"
	if [ "$(running)" -eq "$(size)" ]; then
		await "$(size)"
	else
		# While another node is down, the cluster cannot become healthy, so only wait until this
		# node serves.
		await_node
	fi
	;;
logs)
	load
	check_node
	cat "$dir/$node/log"
	;;
help | --help | -h) usage ;;
*) die "unknown command $command; known are up, down, status, kill, stop, start, add, remove, wipe, logs" ;;
esac
