using Quicksilver.Testing;
using Quicksilver.Testing.Hosts;

namespace Quicksilver.Processes.Tests.Joining;

/// <summary>
/// Goal: no link in a folder of the service leads root to its own files. Method: commands run as root beside such links, in namespaces
/// with their own system folders. The state directory is root's link to another disk, and only root can read the folder of qs.
/// </summary>
public sealed class ServiceLinkTests
{
    private const string Machine = """
        ip link set lo up
        for folder in /run /srv /var/lib /var/log; do mount -t tmpfs -o mode=755 tmpfs $folder; done
        mkdir -p /run/{systemd/system,upper,work} /srv/{node,disk} /srv/private/qs; chmod 700 /srv/private
        mount -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work overlay /etc
        mount --bind /bin/true "$(command -v systemctl)"
        node=/srv/node/$(basename "$(realpath "$0")"); mount --bind "$(dirname "$(realpath "$0")")" /srv/node
        mount --bind "$(dirname "$(realpath "$1")")" /srv/private/qs
        ln -s /srv/disk /var/lib/quicksilver; export HOME=/run; unset XDG_CONFIG_HOME; cd /run; set +e

        # No node starts here, so init is ended when it begins to wait for one.
        init() { exec 3< <(exec $node init prod --address 127.0.0.2 "$@" 2>&1); sed '/tarted the service/q' <&3; kill $! 2>/dev/null; }
        qs() { /srv/private/qs/qs "$@" 2>&1; }
        expect() { said=$("${@:2}"); grep -q "$1" <<<"$said" || echo "FAILED: ${*:2} should say '$1': $said"; }
        ofRoot() { find /srv/root -printf '%p %u %g %m %s %T@\n' | sort; }

        expect 'Started the service' init
        cd /var/lib/quicksilver
        mkdir -p /srv/root/{folder,data/set-aside-1}; echo secret >/srv/root/folder/file; cp certificates/ca.key /srv/root/key
        cp certificates/ca.pem /srv/root; chmod 640 /srv/root/ca.pem; touch /srv/root/linked /srv/root/data/node.lock; before=$(ofRoot)

        mkdir hub-0 hub-0/db; touch hub-0/db/file
        for place in . certificates hub-0; do ln -s /srv/root/folder $place/a; ln -s /srv/root/key $place/b; done
        ln /srv/root/linked hub-0/c
        expect 'Started the service' init --host hub.example.test
        expect '^quicksilver quicksilver quicksilver $' stat --printf '%U ' /srv/disk hub-0/db/file certificates/node.pem

        mv certificates/ca.key ca.key; ln -s /srv/root/key certificates/ca.key
        expect 'only the rights of that user' init
        expect 'only the rights of that user' qs certificates application shop
        rm certificates/ca.key; mv ca.key certificates
        expect 'made certificates/shop.pem' qs certificates application shop
        expect '^quicksilver$' stat -c %U certificates/shop.key
        expect 'only the rights of that user' qs certificates init prod --directory a
        mkdir -m 755 other; ln -s /srv/root/ca.pem other/ca.pem
        expect 'only the rights of that user' qs certificates show --directory other
        ln -s /srv/root/data data
        qs archive delete data set-aside-1 --yes >/dev/null

        for folder in hub-0 certificates; do
          mv $folder kept; ln -s $([ $folder = hub-0 ] && echo /srv/root || echo /srv/root/folder) $folder
          [ $folder = certificates ] || mkdir /srv/root/db; expect 'follows no such link' init; rmdir /srv/root/db 2>/dev/null
          rm $folder; mv kept $folder
        done

        diff <(sed 1d <<<"$before") <(ofRoot | sed 1d) || echo 'FAILED: the files of root have changed'
        expect '^root$' stat -c %U /srv/root

        rm -r hub-0; exec 3< <(set -a; . /etc/quicksilver/hub-0.env; exec $node 2>&1)
        grep -q 'is ready' <&3 || echo 'FAILED: root cannot start the node'; kill -9 $!
        expect '^$' echo "$(find hub-0 ! -user quicksilver -printf '%p ')"
        echo finished
        """;

    [Fact]
    public async Task Root_follows_no_link_in_a_folder_of_the_service()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, $"This needs {Needs.Root}.");
        Needs.Program("systemctl", "systemd");
        Needs.Program("ip", "iproute2");

        await using var shell = ChildProcess.StartFile(
            "unshare", ["--mount", "--net", "bash", "-ec", Machine, HostPrograms.Node, HostPrograms.Qs]);
        await shell.WaitAsync(TestContext.Current.CancellationToken);

        Assert.True(shell.Output.Trim() == "finished", shell.Output + shell.Errors);
    }
}
