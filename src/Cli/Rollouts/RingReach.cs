using System.Text.Json;
using Quicksilver.Cli.Commands;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Model;

namespace Quicksilver.Cli.Rollouts;

/// <summary>Says which regions do not serve what their ring has, such as paused ones. It never changes the exit code.</summary>
/// <param name="Regions">Null if they are not known.</param>
/// <param name="Problem">Why they are not known. Null if they are, or if the caller may not see the cluster.</param>
internal sealed record RingReach(string Name, IReadOnlyList<ServedRegion>? Regions, string? Problem = null)
{
    public bool IsHidden => Regions is null && Problem is null;

    public static async Task<RingReach> FindAsync(Invocation run, string name) => (await FindAsync(run, [name]))[0];

    /// <summary>Waits a short time for the regions that are about to get the last step.</summary>
    public static async Task<List<RingReach>> FindAsync(Invocation run, List<string> names)
    {
        try
        {
            if (names.Count == 0 || !await run.MaySeeClusterAsync())
            {
                return names.ConvertAll(name => new RingReach(name, null));
            }

            await using var connection = run.Connect();
            for (var start = TimeProvider.System.GetTimestamp(); ; await Task.Delay(NodeReach.Period, run.Cancellation))
            {
                var walk = await connection.WalkAsync(run.Deadline, null, run.Cancellation);
                if (RegionPosition.Of(walk) is not { } positions)
                {
                    return names.ConvertAll(name => new RingReach(name, null, "the hub has not answered"));
                }

                // The gateway may be in a paused region, which does not know what it has missed.
                await new RolloutClient(run.Client).ReadAsync(names[0], ReadOptions.AtLeast(walk.Overview!.Context.Position), run.Cancellation);
                List<RingReach> found = [];
                foreach (var name in names)
                {
                    found.Add(new(name, await ServedRegions.ReadAsync(run.Client, name, positions, run.Cancellation)));
                }

                if (!found.SelectMany(one => one.Regions!).Any(one => one.Serves != Serving.Current && one.Position.IsFollowing)
                    || TimeProvider.System.GetElapsedTime(start) >= NodeReach.Patience)
                {
                    return found;
                }
            }
        }
        catch (QuicksilverException e) when (e.Code == QuicksilverErrorCode.AccessDenied)
        {
            return names.ConvertAll(name => new RingReach(name, null));
        }
        catch (Exception e) when (e is QuicksilverException or OperationCanceledException)
        {
            var cause = run.Cancellation.IsCancellationRequested ? "the check was interrupted" : e.Message.TrimEnd('.');
            return names.ConvertAll(name => new RingReach(name, null, cause));
        }
    }

    /// <summary>Follows the state of a ring. It is empty if all its regions serve what it has.</summary>
    public string DescribeExceptions(int ring) =>
        Regions?.Where(one => one.Ring == ring && one.Serves != Serving.Current).ToList() is [_, ..] others
            ? $", except in {List(others.ConvertAll(one => one.Position.Region.Value))}"
            : "";

    public static void Write(Utf8JsonWriter json, IReadOnlyList<ServedRegion>? regions)
    {
        if (regions is null)
        {
            json.WriteNull("regions");
            return;
        }

        json.WriteStartArray("regions");
        foreach (var region in regions)
        {
            json.WriteStartObject();
            json.WriteString("region", region.Position.Region.Value);
            json.WriteNumber("ring", region.Ring);
            json.WriteString("serves", region.Word);
            json.WriteString("state", region.State);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    /// <summary>The last lines of a command.</summary>
    public static void Report(Invocation run, IReadOnlyList<RingReach> found)
    {
        var warnings = found.SelectMany(one => one.Describe()).ToList();
        warnings.ForEach(run.Warn);
        if (warnings.Count > 0)
        {
            run.Errors.WriteLine("qs: See qs status; 'qs replication resume' ends a pause.");
        }
        else if (found.Any(one => one.IsHidden))
        {
            run.Errors.WriteLine(
                "qs: A paused or disconnected node keeps its old values. "
                    + "To find such nodes, run 'qs status'. That needs the right --operate.");
        }
    }

    private IEnumerable<string> Describe()
    {
        if (Problem is not null)
        {
            yield return $"it is not known which values of '{Name}' the regions serve: {Problem}.";
        }

        foreach (var kind in (Regions ?? []).Where(one => one.Serves != Serving.Current).GroupBy(one => one.Serves).OrderByDescending(kind => kind.Key))
        {
            var places = kind.Select(one => $"{one.Position.Region} ({one.State})").ToList();
            var (who, serve) = places.Count == 1 ? ($"region {places[0]}", "serves") : ($"regions {List(places)}", "serve");
            yield return kind.Key switch
            {
                Serving.TakenBack => $"{who} still {serve} a change of '{Name}' that was taken back.",
                Serving.Old => $"{who} still {serve} older values of '{Name}'.",
                _ => $"it is not known which values of '{Name}' {who} {serve}.",
            };
        }
    }

    private static string List(List<string> names) =>
        string.Join(", ", names.Take(NodeReach.MaxNamed)) + (names.Count > NodeReach.MaxNamed ? $", and {names.Count - NodeReach.MaxNamed} more" : "");
}
