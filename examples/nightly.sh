#!/usr/bin/env bash
# A schedule: each night the cluster itself sends one message that asks for the sales report. No machine
# needs a crontab, and the message is sent exactly once although nodes fail.
set -euo pipefail

balsa queue create reports --if-not-exists
balsa schedule create nightly --cron '0 3 * * *' --timezone Europe/Berlin --queue reports --if-not-exists 'sales report'
