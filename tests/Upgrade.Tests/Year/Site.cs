using System.Text;
using Quicksilver.Testing;

namespace Quicksilver.Upgrade.Tests.Year;

/// <summary>The machines of a company, with their loopback addresses and their names. A hosts file takes the place of DNS.</summary>
internal sealed class Site : IAsyncDisposable
{
    private const int HostsBytes = 2048;

    private readonly TempDirectory _directory = new();
    private readonly long _began = TimeProvider.System.GetTimestamp();
    private readonly ITestOutputHelper _output = TestContext.Current.TestOutputHelper!;
    private readonly List<Place> _freed = [];
    private readonly int _network;
    private volatile Computer[] _computers = [];
    private int _places;
    private int _homes;

    /// <param name="network">The second byte of the addresses.</param>
    public Site(int network, int seed, Programs programs)
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, $"This needs {Needs.Root}.");
        (_network, Random, Programs) = (network, new(seed), programs);
        File.WriteAllText(PathOf("nsswitch.conf"), "hosts: files\n");
        PublishNames();
    }

    public Random Random { get; }

    /// <summary>The programs that a new machine gets.</summary>
    public Programs Programs { get; set; }

    /// <summary>The machines that the cluster must expect. A lost machine stays here until it is retired or removed.</summary>
    public IReadOnlyList<Computer> Computers => _computers;

    public Computer[] Hub => Array.FindAll(_computers, computer => computer.IsHub);

    public Computer[] Replicas => Array.FindAll(_computers, computer => !computer.IsHub);

    /// <summary>A command under which a program resolves only the names of this site.</summary>
    public string[] Under =>
    [
        "unshare", "--mount", "sh", "-ec",
        "mount --bind \"$0/hosts\" /etc/hosts; mount --bind \"$0/nsswitch.conf\" /etc/nsswitch.conf; exec \"$@\"", _directory.Path,
    ];

    public string PathOf(string name) => _directory.Sub(name);

    public void Say(string line) => _output.WriteLine($"{TimeProvider.System.GetElapsedTime(_began).TotalSeconds,6:0.0} {line}");

    public bool Toss() => Random.Next(2) == 0;

    public T Pick<T>(IReadOnlyList<T> items) => items[Random.Next(items.Count)];

    /// <summary>A place that no machine has had. Every second one has a DNS name.</summary>
    public Place NewPlace()
    {
        var number = _places++;
        return new($"127.{_network}.{number / 200}.{(number % 200) + 1}", number % 2 == 0 ? $"m{number}.example.test" : null);
    }

    /// <summary>Often the place that another machine has just left, as in a pool of addresses.</summary>
    public Place AnyPlace() => _freed is [.., var last] && Toss() ? last : NewPlace();

    public Computer Add(string region, Place place)
    {
        var computer = new Computer(this, PathOf($"home-{_homes++}"), region, place);
        _computers = [.. _computers, computer];
        _freed.Remove(place);
        PublishNames();
        return computer;
    }

    public void Move(Computer computer, Place place)
    {
        _freed.Remove(place);
        _freed.Add(computer.Place.Address == place.Address ? new(computer.Place.Ip, Name: null) : computer.Place);
        computer.Place = place;
        PublishNames();
    }

    public async Task ForgetAsync(Computer computer)
    {
        await computer.LoseAsync();
        _computers = [.. _computers.Except([computer])];
        _freed.Add(computer.Place);
        PublishNames();
    }

    /// <param name="areKnown">False while the name server is down.</param>
    public void PublishNames(bool areKnown = true)
    {
        var lines = _computers.Where(one => areKnown && one.Place.Name is not null).Select(one => $"{one.Place.Ip} {one.Place.Name}\n");
        var text = $"127.0.0.1 localhost {Environment.MachineName}\n{string.Concat(lines)}";

        // The file is mounted, so it cannot be replaced. It keeps its length, so that no reader finds it empty.
        using var file = File.OpenWrite(PathOf("hosts"));
        file.Write(Encoding.ASCII.GetBytes(text.PadRight(HostsBytes, '\n')));
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_computers.Select(computer => computer.Service.KillAsync()));
        _directory.Dispose();
    }
}

/// <param name="Name">The DNS name; null if the machine has none.</param>
internal sealed record Place(string Ip, string? Name)
{
    /// <summary>The value of <c>--address</c>.</summary>
    public string Address => Name ?? Ip;
}

/// <summary>The paths of the two programs of one version.</summary>
internal sealed record Programs(string Node, string Qs);
