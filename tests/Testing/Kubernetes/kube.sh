#!/usr/bin/env bash
# A Kubernetes with real kubelets for tests. Needs root, Debian 12, cgroup v1, micromamba, iproute2, nftables and openssl.
# It lives in network, mount, PID and cgroup namespaces of its own, has no route to anywhere else, and cannot write kernel settings.
#   kube.sh up | down        KUBE_NODES machines (1 to 9, default 3), each in its own zone, with DNS, services and local volumes
#   kube.sh hold             up, prints "up", and down when its input ends
#   kube.sh load ARCHIVE     gives all machines an image: buildah push NAME docker-archive:ARCHIVE:NAME
#   kube.sh tag IMAGE NAME   gives a loaded image a second name
#   kube.sh kubectl ... | helm ...
#   kube.sh run COMMAND...   in the cluster's network, with its DNS and with kubectl and helm on the PATH
#   kube.sh stop N | start N machine N loses power, or gets it back
#   kube.sh site N DEVICE    machine N reaches the pods of others only through Services and this TUN device, until it stops
# The cluster's files are in KUBE_DIR, which down deletes. The programs stay in KUBE_TOOLS. Network policies are not enforced.
# DNS caches names for KUBE_DNS_SECONDS (default 30, as in most clusters).
set -euo pipefail
self=$(readlink -f "$0")
export KUBE_DIR=${KUBE_DIR:-${TMPDIR:-/tmp}/kube} KUBE_NODES=${KUBE_NODES:-3}
programs=(kubernetes-{server,node,client}==1.34.3 kubernetes-helm==4.2.0 etcd==3.4.16 coredns==1.8.4)
# Other versions get another folder.
export KUBE_TOOLS=${KUBE_TOOLS:-${XDG_CACHE_HOME:-$HOME/.cache}/quicksilver/kube-$(cksum <<<"${programs[*]}" | cut -d ' ' -f 1)}
dir=$KUBE_DIR tools=$KUBE_TOOLS control=10.200.0.1
# A process carries each packet between sites, so large ones save CPU time.
mtu=9000

install() (
    mkdir -p "$tools" && exec 8>"$tools/lock" && flock 8
    [ ! -e "$tools/installed" ] || return 0
    rm -rf "$tools"/{conda,debian,pause}
    micromamba create -q -y -p "$tools/conda" --override-channels -c conda-forge "${programs[@]}"
    # Only unpacked: installed, containerd would become a service of this machine.
    (cd "$tools" && apt-get download -qq -o APT::Sandbox::User=root 'containerd=1.6.20*' 'runc=1.1.5*' 'containernetworking-plugins=1.1.1*' 'busybox-static=1:1.35*' &&
        for package in *.deb; do dpkg-deb -x "$package" debian; done && rm ./*.deb)
    # localhost/busybox:1, the image of each pod's sandbox. Tests can use it too, for a shell.
    (mkdir -p "$tools/pause/root/bin" && cd "$tools/pause" && cp ../debian/bin/busybox root/bin/ &&
        for name in $(root/bin/busybox --list | grep -vx busybox); do ln -sf busybox "root/bin/$name"; done && tar -cf layer.tar -C root . &&
        echo "{\"os\":\"linux\",\"architecture\":\"$(dpkg --print-architecture)\",\"config\":{\"Env\":[\"PATH=/bin\"],\"Cmd\":[\"sleep\",\"inf\"]},
            \"rootfs\":{\"type\":\"layers\",\"diff_ids\":[\"sha256:$(sha256sum layer.tar | cut -c-64)\"]}}" >config.json &&
        echo '[{"Config":"config.json","RepoTags":["localhost/busybox:1"],"Layers":["layer.tar"]}]' >manifest.json &&
        tar -cf ../pause.tar manifest.json config.json layer.tar)
    touch "$tools/installed"
)

retry() { for _ in $(seq 240); do "$@" >/dev/null 2>&1 && return || sleep 0.5; done; echo "Timed out: $*. See $dir/*.log" >&2; return 1; }
daemon() { "$@" >>"$dir/$HOSTNAME-$1.log" 2>&1 & }
controllers() { awk -F: '$2 != "" && $2 !~ /^name=/ { print $2, $3 }' /proc/self/cgroup; }

# Runs this script again as the first process of new namespaces, in a cgroup below the present one, whose limits thus still apply.
spawn() (
    while read -r controller path; do
        group=/sys/fs/cgroup/$controller${path%/}/$1
        mkdir -p "$group" && echo "$group"
        [ "$controller" != cpuset ] || for file in cpus mems; do cat "$group/../cpuset.$file" >"$group/cpuset.$file"; done
        echo "$BASHPID" >"$group/cgroup.procs"
    done < <(controllers) >"$dir/$2.cgroups"
    exec setsid -f unshare --net --mount --pid --uts --ipc --cgroup --fork env -i HOME="$dir" KUBECONFIG="$dir/kubeconfig" \
        PATH="$tools/conda/bin:$tools/debian/usr/bin:$tools/debian/usr/sbin:/usr/sbin:/usr/bin:/sbin:/bin" \
        KUBE_DIR="$dir" KUBE_TOOLS="$tools" KUBE_NODES="$KUBE_NODES" KUBE_DNS_SECONDS="${KUBE_DNS_SECONDS:-30}" \
        "$self" "_${2%-*}" "${2#*-}" </dev/null >>"$dir/$2.log" 2>&1
)

isolate() {
    [ $$ = 1 ] || { echo "Only for kube.sh itself." >&2; exit 2; }
    read -r pid _ </proc/self/stat # as the caller counts: /proc is still its own
    hostname "$1" && HOSTNAME=$1
    mount -t proc proc /proc
    mount --bind /proc/sys/net /proc/sys/net # of each network namespace: stays writable
    mount --rbind /proc/sys /proc/sys && mount -o remount,bind,ro /proc/sys
    umount -l /sys && mount -t sysfs -o ro sysfs /sys && mount -t tmpfs tmpfs /sys/fs/cgroup
    controllers | while read -r controller _; do mkdir "/sys/fs/cgroup/$controller" && mount -t cgroup -o "$controller" cgroup "/sys/fs/cgroup/$controller"; done
    mount -t tmpfs tmpfs /run
    mount --bind "$dir/resolv.conf" /etc/resolv.conf
    ip link set lo up
    sysctl -qw net.ipv4.ip_forward=1
    echo "$pid" >"$dir/$1.pid"
    cd "$dir"
}

_control() {
    isolate control
    ip link add lan type bridge && ip address add $control/24 dev lan && ip link set lan up
    daemon etcd --data-dir=etcd --unsafe-no-fsync
    daemon kube-apiserver --etcd-servers=http://127.0.0.1:2379 --bind-address=$control --advertise-address=$control --cert-dir=. --token-auth-file=tokens \
        --authorization-mode=RBAC --service-cluster-ip-range=10.96.0.0/16 --kubelet-preferred-address-types=InternalIP \
        --service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key --service-account-issuer=https://kubernetes.default.svc
    retry kubectl get --raw=/readyz
    daemon kube-controller-manager --kubeconfig=kubeconfig --leader-elect=false --secure-port=0 --service-account-private-key-file=accounts.key \
        --root-ca-file=apiserver.crt --flex-volume-plugin-dir=/run/flex
    daemon kube-scheduler --kubeconfig=kubeconfig --leader-elect=false --secure-port=0
    # Names outside the cluster do not exist.
    printf '%s\n' 'cluster.local {' 'kubernetes cluster.local {' "kubeconfig $dir/kubeconfig" "ttl $KUBE_DNS_SECONDS" '}' \
        "cache $KUBE_DNS_SECONDS" 'loadbalance' '}' '. {' 'template ANY ANY {' 'rcode NXDOMAIN' '}' '}' >Corefile
    daemon coredns
    wait
}

_node() {
    isolate "node-$1"
    for folder in lib log; do mkdir -p "node-$1/$folder" && mount --bind "node-$1/$folder" "/var/$folder"; done
    retry ip link set eth0 up
    ip address add "10.200.0.1$1/24" dev eth0 && ip route add 10.96.0.0/16 via $control
    for other in $(seq "$KUBE_NODES"); do [ "$other" = "$1" ] || ip route add "10.244.$other.0/24" via "10.200.0.1$other"; done
    mkdir -p /run/cni /var/lib/volumes/{1..12} && cd /run
    # The kubelet insists on these settings of the kernel. It gets plain files in their place, and the machine keeps its own.
    for setting in vm/overcommit_memory=1 vm/panic_on_oom=0 kernel/panic=10 kernel/panic_on_oops=1 kernel/keys/root_maxkeys=1000000 kernel/keys/root_maxbytes=25000000; do
        file=$(mktemp -p /run) && echo "${setting#*=}" >"$file" && mount --bind "$file" "/proc/sys/${setting%=*}"
    done
    cat >cni/pods.conflist <<END
{ "cniVersion": "1.0.0", "name": "pods", "plugins": [{ "type": "bridge", "isDefaultGateway": true, "hairpinMode": true, "mtu": $mtu,
  "ipam": { "type": "host-local", "subnet": "10.244.$1.0/24", "dataDir": "/run/addresses" } }] }
END
    cat >containerd.toml <<END
version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "localhost/busybox:1"
restrict_oom_score_adj = true # root may lack CAP_SYS_RESOURCE
cni = { bin_dir = "$tools/debian/usr/lib/cni", conf_dir = "/run/cni" }
END
    cat >kubelet.yaml <<END
---
{ apiVersion: kubelet.config.k8s.io/v1beta1, kind: KubeletConfiguration,
  authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }, authorization: { mode: AlwaysAllow },
  containerRuntimeEndpoint: "unix:///run/containerd/containerd.sock", clusterDNS: [$control], clusterDomain: cluster.local, resolvConf: "",
  failSwapOn: false, oomScoreAdj: 0, makeIPTablesUtilChains: false, volumePluginDir: /run/flex,
  imageGCHighThresholdPercent: 100, evictionHard: { memory.available: 100Mi } }
END
    daemon containerd --config containerd.toml
    retry ctr -n k8s.io images import "$tools/pause.tar"
    daemon kubelet --config=kubelet.yaml --kubeconfig="$KUBECONFIG" --node-ip="10.200.0.1$1" --node-labels="topology.kubernetes.io/zone=zone-$1"
    daemon kube-proxy --kubeconfig="$KUBECONFIG" --proxy-mode=nftables --cluster-cidr=10.244.0.0/16 --oom-score-adj=0 \
        --conntrack-max-per-core=0 --conntrack-tcp-timeout-established=0 --conntrack-tcp-timeout-close-wait=0
    wait
}

_start() {
    [ "$HOSTNAME" = control ] || { echo "Only for kube.sh itself." >&2; exit 2; }
    rm -f "$dir/node-$1.pid" && ip link delete "node-$1" 2>/dev/null || true
    spawn "node-$1" "node-$1" && retry test -s "$dir/node-$1.pid"
    ip link add "node-$1" mtu $mtu master lan up type veth peer name eth0 mtu $mtu netns "$(<"$dir/node-$1.pid")"
    ip route replace "10.244.$1.0/24" via "10.200.0.1$1"
    [ "$1" != 1 ] || ip route replace 10.96.0.0/16 via 10.200.0.11
}

# Replaces this process. nsenter forks, and the command must end if nsenter is killed.
enter() {
    while read -r group; do echo "$BASHPID" >"$group/cgroup.procs"; done <"$dir/control.cgroups"
    exec nsenter --target "$(<"$dir/control.pid")" --net --mount --pid --uts --ipc --cgroup setpriv --pdeathsig KILL \
        env -C "$PWD" -u http_proxy -u https_proxy -u HTTP_PROXY -u HTTPS_PROXY PATH="$tools/conda/bin:$PATH" \
        KUBECONFIG="$dir/kubeconfig" KUBECACHEDIR="$dir/cache" HELM_{CACHE,CONFIG,DATA}_HOME="$dir/helm" "$@"
}

run() (enter "$@")

site() {
    machine=$(<"$dir/node-$1.pid")
    ip link set "$2" netns "$(<"$dir/control.pid")"
    run ip link set "$2" netns "$machine" name wan
    {
        echo "link set wan mtu $mtu txqueuelen 10000 up"
        # The source of programs on the machine itself. It is in the range of its pods, so that answers take the same link.
        echo "address add 10.244.$1.254/32 dev wan"
        for other in $(seq "$KUBE_NODES"); do [ "$other" = "$1" ] || echo "route replace 10.244.$other.0/24 dev wan"; done
    } | run nsenter --target "$machine" --net ip -batch -
    # The API server and DNS stay on eth0, but no connection comes from there to a pod.
    run nsenter --target "$machine" --net nft -f - <<END
table ip site {
    chain leaving {
        type filter hook postrouting priority 0
        ct status dnat accept
        ct direction reply accept
        oifname "wan" drop
    }
    chain passing {
        type filter hook forward priority 0
        iifname "eth0" ct state new drop
    }
}
END
}

images() {
    for file in "$dir"/node-*.pid; do
        run nsenter --target "$(<"$file")" --mount --pid "$tools/debian/usr/bin/ctr" -n k8s.io images "$@"
    done
}

up() {
    [ -n "$(controllers)" ] || { echo "This needs cgroup v1." >&2; exit 1; }
    install
    mkdir -m 700 "$dir"
    token=$(openssl rand -hex 16)
    (umask 077 && touch "$dir/kubeconfig")
    openssl genrsa -out "$dir/accounts.key" 2048 2>/dev/null
    echo "$token,admin,admin,system:masters" >"$dir/tokens"
    printf 'nameserver %s\nsearch svc.cluster.local cluster.local\noptions ndots:5\n' $control >"$dir/resolv.conf"
    echo "{ apiVersion: v1, kind: Config, current-context: test, contexts: [{ name: test, context: { cluster: test, user: admin } }], users: [{ name: admin, user: { token: '$token' } }],
        clusters: [{ name: test, cluster: { server: 'https://$control:6443', certificate-authority: '$dir/apiserver.crt' } }] }" | sed '1i ---' >"$dir/kubeconfig"
    spawn "kube-$$" control && retry test -s "$dir/control.pid" && retry run kubectl get --raw=/readyz
    for node in $(seq "$KUBE_NODES"); do run "$self" _start "$node"; done
    # No provisioner: each machine has 12 folders, and each serves one claim, once.
    {
        echo '---
{ apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: { name: local, annotations: { storageclass.kubernetes.io/is-default-class: "true" } },
  provisioner: kubernetes.io/no-provisioner, volumeBindingMode: WaitForFirstConsumer }'
        for node in $(seq "$KUBE_NODES"); do for volume in {1..12}; do echo "---
{ apiVersion: v1, kind: PersistentVolume, metadata: { name: node-$node-$volume }, spec: { storageClassName: local, capacity: { storage: 64Gi }, accessModes: [ReadWriteOnce],
  local: { path: /var/lib/volumes/$volume }, nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: [node-$node] }] }] } } } }"
        done; done
    } | run kubectl create -f - >/dev/null
    for node in $(seq "$KUBE_NODES"); do retry run kubectl wait --for=condition=Ready "node/node-$node"; done
    retry run kubectl get serviceaccount default
}

down() {
    [ -e "$dir/control.cgroups" ] || return 0
    # With the first process of a PID namespace all others end, and with them its mounts and networks. Its cgroup shows that the ID is still ours.
    pid=$(cat "$dir/control.pid" 2>/dev/null) && grep -qsx "$pid" "$(head -n 1 "$dir/control.cgroups")/cgroup.procs" && kill -KILL "$pid"
    while read -r group; do [ ! -d "$group" ] || retry find "$group" -depth -type d -delete; done <"$dir/control.cgroups"
    rm -rf --one-file-system "$dir"
}

# The input ends with the process that holds it, however that ends.
hold() {
    [ ! -e "$dir" ] || { echo "$dir exists. Set KUBE_DIR to a new folder." >&2; exit 1; }
    trap down EXIT
    trap 'exit 1' INT TERM HUP PIPE
    up </dev/null
    echo up
    cat >/dev/null
}

case ${1:-} in
    up | down | hold | install | site | _control | _node | _start) "$@" ;;
    run) enter "${@:2}" ;;
    kubectl | helm) enter "$@" ;;
    load) images import "$(readlink -f "$2")" ;;
    tag) images tag --force "$2" "$3" ;;
    stop) run ip link set "node-$2" down && run kill -KILL "$(<"$dir/node-$2.pid")" && rm "$dir/node-$2.pid" ;;
    start) run "$self" _start "$2" ;;
    *) sed -n '2,13s/^# //p' "$self" >&2 && exit 2 ;;
esac
