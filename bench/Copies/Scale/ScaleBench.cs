using System.CommandLine;
using System.Globalization;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Copies;

/// <summary>The command behind <c>bench/scale.sh</c>.</summary>
internal static class ScaleBench
{
    private static readonly Option<string> s_data = new("--data")
    {
        Description = "Directory for the data; one below it is made and deleted.", DefaultValueFactory = _ => Path.GetTempPath(), Recursive = true,
    };

    public static Command Command() =>
        new("scale", "Measures large stores, long distances and many regions.")
        {
            s_data, Far(), Size(), Regions(), Rights(), Pages(), Lists(),
        };

    private static Command Far()
    {
        var keys = new Option<long>("--keys") { Description = "In all, a multiple of 500.", DefaultValueFactory = _ => 2_500_000 };
        var delay = new Option<int>("--round-trip") { Description = "Milliseconds.", DefaultValueFactory = _ => 150 };
        var earlier = new Option<string?>("--earlier") { Description = "A checkout to compare with, whose node and qs are built in Release." };
        var etcd = new Option<bool>("--etcd") { Description = "Also measure a new member of etcd, which must be on the PATH." };
        var kills = new Option<bool>("--kills") { Description = "Also measure what is repeated after a node is killed." };
        var command = new Command("far", "Import, backup and a new region, next to the hub and far from it.") { keys, delay, earlier, etcd, kills };
        return With(command, async (parsed, data, stop) =>
        {
            var (count, roundTrip) = (parsed.GetValue(keys), TimeSpan.FromMilliseconds(parsed.GetValue(delay)));
            var rate = FarJobs.ApplyRate(Path.Combine(data, "store"), 2 * count / 5);
            Console.WriteLine($"the store alone applies {rate:N0} keys/s");
            foreach (var checkout in new[] { Repository.PathOf(), parsed.GetValue(earlier) }.OfType<string>())
            {
                Console.WriteLine($"\n{checkout}");
                await FarJobs.RunAsync(checkout, Path.Combine(data, "cluster"), count, roundTrip, parsed.GetValue(kills), stop);
            }

            if (parsed.GetValue(etcd))
            {
                await EtcdMembers.RunAsync(Path.Combine(data, "etcd"), count, roundTrip, stop);
            }
        });
    }

    private static Command Size()
    {
        var keys = new Option<long>("--keys") { Description = "In the store.", DefaultValueFactory = _ => 10_000_000 };
        return With(
            new("size", "Every job that moves a whole store, with 2 GiB for each node. Needs root.") { keys },
            (parsed, data, stop) => SizeJobs.RunAsync(Repository.PathOf(), Path.Combine(data, "cluster"), parsed.GetValue(keys), stop));
    }

    private static Command Regions()
    {
        var count = new Option<int>("--count") { Description = "Regions.", DefaultValueFactory = _ => 30 };
        return With(
            new("regions", "The cost of many regions at one hub member, and the time until all have a write.") { count },
            (parsed, data, stop) => ManyRegions.RunAsync(Repository.PathOf(), Path.Combine(data, "cluster"), parsed.GetValue(count), stop));
    }

    private static Command Rights()
    {
        var earlier = new Option<string?>("--earlier") { Description = "A checkout to compare with, whose node and qs are built in Release." };
        var pairs = new Option<int>("--pairs") { Description = "Slices of each cluster that count.", DefaultValueFactory = _ => 300 };
        return With(
            new("rights", "Gets and puts at a region with a limited certificate, and with one that has all rights.") { earlier, pairs },
            (parsed, data, stop) => CertificateRights.RunAsync(
                Repository.PathOf(), parsed.GetValue(earlier) ?? Repository.PathOf(), data, parsed.GetValue(pairs), stop));
    }

    private static Command Pages()
    {
        var earlier = new Option<string?>("--earlier") { Description = "A checkout to compare with, whose qs is built in Release." };
        var pairs = new Option<int>("--pairs") { Description = "How often each dashboard opens each page.", DefaultValueFactory = _ => 30 };
        return With(
            new("dashboard", "The time to open pages with 100,000 keys and 330 regions. Needs chromium-headless-shell.") { earlier, pairs },
            (parsed, data, stop) => new DashboardPages(
                parsed.GetValue(earlier) ?? Repository.PathOf(), Path.Combine(data, "cluster"), parsed.GetValue(pairs), stop).RunAsync());
    }

    private static Command Lists()
    {
        var earlier = new Option<string?>("--earlier")
        {
            Description = "A checkout to compare with, whose node and qs are built in Release.",
        };
        var keys = new Option<int>("--keys") { Description = "Of the list.", DefaultValueFactory = _ => Limits.MaxBulkMutations };
        var rounds = new Option<int>("--rounds") { Description = "Runs of each build.", DefaultValueFactory = _ => 3 };
        return With(
            new("lists", "Import and undo of a list as one revision, and reads and a kill switch beside it.") { earlier, keys, rounds },
            (parsed, data, stop) =>
                new ListJobs(data, parsed.GetValue(keys), stop).RunAsync(parsed.GetValue(earlier), parsed.GetValue(rounds)));
    }

    private static Command With(Command command, Func<ParseResult, string, CancellationToken, Task> run)
    {
        command.SetAction(async (parsed, stop) =>
        {
            CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
            var directory = Directory.CreateDirectory(Path.Combine(parsed.GetRequiredValue(s_data), $"quicksilver-scale-{Environment.ProcessId}"));
            try
            {
                await run(parsed, directory.FullName, stop);
            }
            finally
            {
                directory.Delete(recursive: true);
            }
        });
        return command;
    }
}
