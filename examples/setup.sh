#!/usr/bin/env bash
# Fan-out: one topic keeps all orders, and five queues subscribe to it. Each queue gets every order and
# acknowledges it for itself, so a slow mail server does not hold up payment. An order is stored once.
set -euo pipefail

balsa topic create orders --partitions 3 --config retention.ms=-1 --if-not-exists
for queue in payment stock mail push points; do
	# The message of a worker that has died comes again after 5 s.
	balsa queue create "$queue" --visibility 5s --if-not-exists
	balsa queue subscribe "$queue" --to orders
done
