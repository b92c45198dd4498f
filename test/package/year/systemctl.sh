#!/bin/bash
# Takes the place of systemctl on a host without systemd. It runs the installed unit's command, and restarts it when it exits.
# `crash` is not a verb of systemctl: it ends the node as a power failure does.
set -eu
unit=${*: -1}
state=/opt/service
mkdir -p $state

supervise() {
  command=$(sed -n "s/%i/${unit#*@}/; s/^ExecStart=//p" /etc/systemd/system/lockstep@.service)
  variables=$(cat /etc/systemd/system/lockstep@.service.d/*.conf 2> /dev/null | sed -n 's/^Environment=//p')
  cd /
  while [ -e $state/wanted ]; do
    env -i PATH="$PATH" $variables $command &
    echo $! > $state/pid
    wait $! || true
    rm $state/pid
    if [ -e $state/wanted ]; then sleep 1; fi
  done
  rm $state/active
}

start() {
  if [ -e $state/active ]; then return; fi
  install -d -m 700 /var/lib/lockstep
  touch $state/wanted $state/active
  setsid --fork "$0" supervise "$unit" < /dev/null >> "$SERVICE_LOG" 2>&1
}

stop() {
  rm -f $state/wanted
  signalled=
  while [ -e $state/active ]; do
    if [ -z "$signalled" ] && kill "-$1" "$(cat $state/pid)"; then signalled=yes; fi 2> /dev/null
    sleep 0.1
  done
}

case "${*%"$unit"}" in
  'supervise ') supervise ;;
  'start ' | 'enable --now ') start ;;
  'stop ' | 'disable --now ') stop TERM ;;
  'restart ') stop TERM; start ;;
  'crash ') stop KILL ;;
  'enable ' | 'disable ') ;;
  *) [ "$*" = daemon-reload ] ;;
esac
