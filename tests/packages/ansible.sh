# shellcheck shell=bash
# What the tests share that run the Ansible role. It logs in by ssh, as a user with sudo, and each run has -vvv and --diff.

# shellcheck source=tests/packages/common.sh
. "$(dirname "$0")/common.sh"
ON_DIRECTORY=/tmp
LOGS=$HERE/${BUILD:-build}/log/${0##*/}
PATIENCE_S=120
declare -A NUMBERS=([db1]=1 [db2]=2 [db3]=3 [db4]=4 [app1]=5 [app2]=6 [backup]=8 [witness]=9)
runs=0

add_ssh_hosts() {
    for host in "$@"; do
        add_host "$host" "1${NUMBERS[$host]}"
        on "$host" "useradd -m -p '*' deploy; echo 'deploy ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/deploy; ssh-keygen -A >/dev/null
            install -d -o deploy ~deploy/.ssh; cat >~deploy/.ssh/authorized_keys" <"$scratch/key.pub"
    done
}

last_look() {
    [ "$1" = 0 ] || echo "The last run is in $LOGS/$runs.log"
    for host in "${hosts[@]}"; do
        on "$host" "journalctl -u 'raftmgrd*'; cat /var/log/raftmgr/*.log" >"$LOGS/$host.journal" 2>&1 || true
    done
}

lacks() {
    local status=0
    grep -q "$@" || status=$?
    [ $status = 1 ]
}

# logged COMMAND...: runs a command of Ansible that reaches the hosts.
logged() {
    runs=$((runs + 1))
    log=$LOGS/$runs.log
    ANSIBLE_HOME=$scratch/home ANSIBLE_SSH_EXECUTABLE=$HERE/tests/packages/ansible-ssh ANSIBLE_SSH_TRANSFER_METHOD=piped \
        ANSIBLE_SSH_CONTROL_PATH_DIR=$scratch/control \
        ANSIBLE_SSH_ARGS="-o ControlMaster=auto -o ControlPersist=60s" ANSIBLE_PRIVATE_KEY_FILE=$scratch/key \
        ANSIBLE_TIMEOUT=$PATIENCE_S ANSIBLE_PYTHON_INTERPRETER=/usr/bin/python3 ANSIBLE_INTERNAL_POLL_INTERVAL=0.02 \
        PYTHONDONTWRITEBYTECODE=1 LC_ALL=C.UTF-8 ANSIBLE_REMOTE_USER=deploy "$@" </dev/null >"$log" 2>&1
}

play() {
    logged ansible-playbook -vvv --diff -i "$scratch/inventory.yml" "${ROLE:-$HERE/packaging/ansible}/site.yml" "$@"
}

changes_nothing() {
    play "$@"
    lacks 'changed=[1-9]' "$log"
}

# fails TEXT OPTION...
fails() {
    if play "${@:2}"; then return 1; fi
    sed -n '/^fatal: \|^failed: /,/^}/p' "$log" | grep -- "$1"
}

edit() {
    sed -i "$@" "$scratch/inventory.yml"
}

ssh-keygen -q -t ed25519 -N '' -f "$scratch/key"
rm -rf "$LOGS"
mkdir -p "$LOGS"
