using System.Diagnostics;
using System.Globalization;

namespace Quicksilver.Testing;

/// <summary>
/// A network of the kernel's for some members on this machine: each in a namespace of its own with an address of its own, behind one
/// bridge, so that packets from one member to another can vanish while those of the other direction arrive. Nothing of it is in this
/// machine's own network but one interface of the test, and all of it goes with the processes that hold the namespaces. These end when
/// the test's process does, however that ends, and end the members with them. Needs root.
/// </summary>
public sealed class MemberNetwork : IAsyncDisposable
{
    private const string Rules = "bridge cuts forward";

    /// <summary>Keeps a namespace until its input ends, then kills whatever still runs in it: nodes outlive the test that started them.</summary>
    private const string Holder =
        "echo ready; cat > /dev/null; kill -9 $(find -L /proc/[0-9]*/ns/net ! -path \"/proc/$$/*\" -samefile /proc/$$/ns/net 2> /dev/null | cut -d / -f 3) 2> /dev/null";

    /// <summary>Room for all packets of the largest transaction: by default a device drops what is more than 500.</summary>
    private const int QueuedPackets = 10_000;

    private readonly List<Process> _holders = [];
    private readonly string _prefix;
    private DelayedLinks? _links;

    private MemberNetwork(string prefix) => _prefix = prefix;

    /// <summary>What is missing for such a network, for people; null where nothing is.</summary>
    public static string? Missing => Environment.UserName != "root" && !Environment.IsPrivilegedProcess
        ? Needs.Root
        : Array.Find(["ip", "nft", "unshare", "nsenter"], tool => !IsThere(tool)) is { } tool
        ? Needs.Package(tool switch { "ip" => "iproute2", "nft" => "nftables", _ => "util-linux" })
        : null;

    private static bool IsThere(string tool) =>
        $"{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin:/sbin".Split(':').Any(directory => File.Exists(Path.Combine(directory, tool)));

    /// <summary>Makes a network of <paramref name="members"/> members; this process reaches all of them.</summary>
    /// <param name="roundTrip">Between members. If it is not zero, <see cref="CutAsync"/> cannot be used.</param>
    public static async Task<MemberNetwork> CreateAsync(int members, CancellationToken stop, TimeSpan roundTrip = default)
    {
        // Addresses that are for tests of networks (RFC 2544). Other test processes that run now have others.
        var number = Environment.ProcessId % 512;
        var network = new MemberNetwork(string.Create(CultureInfo.InvariantCulture, $"198.{18 + (number / 256)}.{number % 256}"));
        try
        {
            await network.HoldAsync(stop);
            if (roundTrip > TimeSpan.Zero)
            {
                await network.LinkAsync(members, roundTrip, stop);
                return network;
            }

            await network.InAsync(0, "ip link add cuts type bridge && ip link set cuts up && nft 'add table bridge cuts; add chain bridge cuts forward { type filter hook forward priority 0; }'", stop);
            for (var i = 0; i < members; i++)
            {
                var holder = await network.HoldAsync(stop);
                await network.InAsync(0, $"ip link add port{i} type veth peer name member netns {holder.Id} && ip link set port{i} master cuts up", stop);
                await network.InAsync(i + 1, $"ip link set lo up && ip addr add {network.AddressOf(i)}/24 dev member && ip link set member up", stop);
            }

            var name = $"qs{Environment.ProcessId}";
            await network.InAsync(0, $"ip link add test type veth peer name {name} netns {Environment.ProcessId} && ip link set test master cuts up", stop);
            await RunAsync("sh", ["-c", $"ip addr add {network._prefix}.254/24 dev {name} && ip link set {name} up"], stop);
            return network;
        }
        catch
        {
            await network.DisposeAsync();
            throw;
        }
    }

    private async Task LinkAsync(int members, TimeSpan roundTrip, CancellationToken stop)
    {
        _links = new(roundTrip / 2);
        var name = $"qs{Environment.ProcessId}";
        for (var i = 0; i < members; i++)
        {
            var holder = await HoldAsync(stop);
            _links.Add((byte)(i + 1), $"{name}m{i}");
            await RunAsync("ip", ["link", "set", $"{name}m{i}", "netns", $"{holder.Id}", "name", "member"], stop);

            // The same on every machine, whatever its default is: each system has reno, and allows it.
            await InAsync(
                i + 1,
                $"echo reno > /proc/sys/net/ipv4/tcp_congestion_control && ip link set lo up && ip addr add {AddressOf(i)}/24 dev member && ip link set member txqueuelen {QueuedPackets} up",
                stop);
        }

        _links.Add(DelayedLinks.Test, name);
        await RunAsync("sh", ["-c", $"ip addr add {_prefix}.{DelayedLinks.Test}/24 dev {name} && ip link set {name} txqueuelen {QueuedPackets} up"], stop);
        _links.Start();
    }

    public string AddressOf(int member) => string.Create(CultureInfo.InvariantCulture, $"{_prefix}.{member + 1}");

    /// <summary>The file of the namespace that is a member's place.</summary>
    public string NamespaceOf(int member) => $"/proc/{_holders[member + 1].Id}/ns/net";

    /// <summary>A command under which a process is in a member's place.</summary>
    public string[] Under(int member) => ["nsenter", $"--net={NamespaceOf(member)}"];

    /// <summary>Puts a member into the network, as all are at first, or takes it out: packets to it vanish then, and nobody says so.</summary>
    public Task PlugAsync(int member, bool isIn, CancellationToken stop) => InAsync(member + 1, $"ip link set member {(isIn ? "up" : "down")}", stop);

    /// <summary>From now on all packets from one member to others vanish.</summary>
    public Task CutAsync(int from, IEnumerable<int> to, CancellationToken stop) =>
        InAsync(0, $"nft '{string.Join("; ", to.Select(member => $"add rule {Rules} ip saddr {AddressOf(from)} ip daddr {AddressOf(member)} counter drop"))}'", stop);

    /// <summary>All packets arrive again. Returns how many had vanished.</summary>
    public async Task<long> HealAsync(CancellationToken stop)
    {
        var rules = await InAsync(0, $"nft list chain {Rules} && nft flush chain {Rules}", stop);
        var words = rules.Split((char[])[' ', '\n', '\t'], StringSplitOptions.RemoveEmptyEntries);
        return words.Zip(words.Skip(1)).Where(pair => pair.First == "packets").Sum(pair => long.Parse(pair.Second, CultureInfo.InvariantCulture));
    }

    /// <summary>In a session of its own, so that a signal to the test's terminal does not end it before it has done its work.</summary>
    private async Task<Process> HoldAsync(CancellationToken stop)
    {
        var start = new ProcessStartInfo("setsid", ["unshare", "--net", "sh", "-c", Holder]) { RedirectStandardInput = true, RedirectStandardOutput = true };
        var holder = Process.Start(start)!;
        _holders.Add(holder);
        return await holder.StandardOutput.ReadLineAsync(stop) == "ready" ? holder : throw new InvalidOperationException("unshare made no namespace.");
    }

    private Task<string> InAsync(int holder, string script, CancellationToken stop) =>
        RunAsync("nsenter", [$"--net=/proc/{_holders[holder].Id}/ns/net", "sh", "-c", $"PATH=$PATH:/usr/sbin:/sbin; {script}"], stop);

    private static async Task<string> RunAsync(string program, IEnumerable<string> args, CancellationToken stop)
    {
        using var process = Process.Start(new ProcessStartInfo(program, args) { RedirectStandardOutput = true, RedirectStandardError = true })!;
        var output = await process.StandardOutput.ReadToEndAsync(stop);
        var errors = await process.StandardError.ReadToEndAsync(stop);
        await process.WaitForExitAsync(stop);
        return process.ExitCode == 0 ? output : throw new InvalidOperationException($"{program} {string.Join(' ', args)}: {errors}");
    }

    public async ValueTask DisposeAsync()
    {
        await (_links?.DisposeAsync() ?? ValueTask.CompletedTask);
        foreach (var holder in _holders)
        {
            holder.StandardInput.Close();
            await holder.WaitForExitAsync();
            holder.Dispose();
        }
    }
}
