using Quicksilver.Cli;
using Quicksilver.Client;
using Quicksilver.Model;
using Quicksilver.Testing;

namespace Quicksilver.Dashboard.Tests;

/// <summary>
/// Goal: whatever a person has done after a merge is drift for <c>qs apply</c>, until the files agree. Method: each act through each
/// door, on a key that the merge has created, updated or deleted, with and without staging.
/// </summary>
public sealed class EmergencyDriftTests(SharedCluster shared)
{
    private const string EachKey = "each act on one key";

    private static readonly string[] s_merged = ["created", "updated", "deleted"];

    /// <param name="Before">The revision of the state before the merge.</param>
    private sealed record Scene(OnCall Person, string Node, Revision Before, Revision Merge)
    {
        public IKeyspace Keys => Person.Client.Keyspace(Person.Written);

        public Task<QsRun> QsAsync(string line) => Person.QsAsync(line.Replace("NEXT", Person.Written).Replace("NAME", Person.Name));

        public async Task SendAsync(HttpMethod method, string key)
        {
            using var http = new HttpClient();
            using var request = new HttpRequestMessage(method, $"{Node}/v1/{Person.Written}/{key}");
            request.Content = method == HttpMethod.Put ? new StringContent("off") : null;
            using var answer = await http.SendAsync(request, Stop);
            answer.EnsureSuccessStatusCode();
        }
    }

    /// <summary>Each has keys of its own. Those that are named <c>delete</c> change nothing if the merge has deleted the key.</summary>
    private static readonly Dictionary<string, Func<Scene, string, Task>> s_ofKey = new()
    {
        ["put"] = (scene, key) => scene.QsAsync($"put NEXT {key} 7"),
        ["put-now"] = (scene, key) => scene.QsAsync($"put NAME {key} 7 --now"),
        ["put-http"] = (scene, key) => scene.SendAsync(HttpMethod.Put, key),
        ["put-dashboard"] = (scene, key) => scene.Person.EditInDashboardAsync(key, "7"),
        ["put-client"] = async (scene, key) => await scene.Keys.PutAsync(key, "7", cancellation: Stop),
        ["put-with-old-mark"] = async (scene, key) =>
        {
            var old = await scene.Keys.History.GetAsync(key, scene.Before, cancellation: Stop);
            await scene.Keys.PutAsync(key, "off", new() { Metadata = old?.Metadata ?? default }, Stop);
        },
        ["push"] = async (scene, key) =>
        {
            await scene.Keys.PutAsync(key, "7", cancellation: Stop);
            await (scene.Person.IsStaged ? scene.QsAsync($"rollout push NAME {key}") : Task.CompletedTask);
        },
        ["flag-off"] = (scene, key) => scene.QsAsync($"flag off NEXT {key}"),
        ["flag-off-now"] = (scene, key) => scene.QsAsync($"flag off NAME {key} --now"),
        ["undo"] = (scene, key) => scene.QsAsync($"undo NEXT {key} --to {scene.Before} --yes"),
        ["undo-now"] = (scene, key) => scene.QsAsync($"undo NAME {key} --to {scene.Before} --yes --now"),
        ["delete"] = (scene, key) => scene.QsAsync($"delete NEXT {key}"),
        ["delete-now"] = (scene, key) => scene.QsAsync($"delete NAME {key} --now"),
        ["delete-prefix"] = (scene, key) => scene.QsAsync($"delete NEXT --prefix {key} --yes"),
        ["delete-flag"] = (scene, key) => scene.QsAsync($"flag delete NEXT {key}"),
        ["delete-http"] = (scene, key) => scene.SendAsync(HttpMethod.Delete, key),
        ["delete-dashboard"] = (scene, key) => scene.Person.EditInDashboardAsync(key, null),
        ["delete-client"] = async (scene, key) => await scene.Keys.DeleteAsync(key, cancellation: Stop),
    };

    private static readonly Dictionary<string, Func<Scene, Task>> s_ofMerge = new()
    {
        ["undo"] = scene => scene.QsAsync($"undo NEXT --change {scene.Merge} --yes"),
        ["undo in the dashboard"] = scene => scene.Person.UndoInDashboardAsync(scene.Merge),
        ["discard"] = scene => scene.QsAsync("rollout discard NAME"),
        ["discard in the dashboard"] = async scene =>
        {
            await scene.QsAsync("rollout abort NAME");
            await scene.Person.OrderInDashboardAsync("discard");
        },
    };

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public static TheoryData<string, bool> Cases => new(
        from act in s_ofMerge.Keys.Append(EachKey)
        from isStaged in (bool[])[false, true]
        where isStaged || !act.StartsWith("discard", StringComparison.Ordinal)
        select (act, isStaged));

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Act_of_a_person_is_drift_until_the_files_agree(string act, bool isStaged)
    {
        await using var person = await OnCall.StartAsync(shared.Cluster, $"drift-{act.Replace(' ', '-')}{(isStaged ? "-staged" : "")}");
        var keys = (
            from door in act == EachKey ? s_ofKey.Keys : (IEnumerable<string>)["all"]
            from merged in s_merged
            where merged != "deleted" || !door.StartsWith("delete", StringComparison.Ordinal)
            select (Door: door, Merged: merged, Name: $"{door}.{merged}")).ToList();
        Dictionary<string, string> Commit(string without, string value, string banner) =>
            new(keys.Where(key => key.Merged != without).ToDictionary(key => key.Name, _ => value)) { ["banner"] = banner };
        var names = keys.Select(key => key.Name).Order(StringComparer.Ordinal).ToList();

        var before = OnCall.RevisionOf(await person.RunPipelineAsync("apply", Commit("created", "off", "1")));
        await (isStaged ? person.StageAsync("--ring - --bake 1h --quiet 0 --timed --freeze") : Task.CompletedTask);
        var merge = OnCall.RevisionOf(await person.RunPipelineAsync("apply", Commit("deleted", "on", "1")));
        var scene = new Scene(person, $"http://127.0.0.1:{shared.Cluster.HttpPort("hub")}", before, merge);
        foreach (var step in act == EachKey ? keys.Select(key => (Func<Task>)(() => s_ofKey[key.Door](scene, key.Name))) : [() => s_ofMerge[act](scene)])
        {
            await step();
        }

        // An unrelated merge stops. With --keep-drift it passes, and the drift stays.
        var byHand = await person.ReadAsync(person.Written);
        var unrelated = Commit("deleted", "on", "2");
        Assert.Equal(names, OnCall.DriftOf(await person.RunPipelineAsync("apply", unrelated, ExitCodes.ConditionFailed)));
        Assert.Equal(byHand, await person.ReadAsync(person.Written));
        await person.RunPipelineAsync("apply --keep-drift", unrelated);
        byHand["banner"] = "2";
        Assert.Equal(byHand, await person.ReadAsync(person.Written));
        Assert.Equal(names, OnCall.DriftOf(await person.RunPipelineAsync("plan --check", unrelated, ExitCodes.ConditionFailed)));

        // The keys have kept their owner.
        var removed = await person.RunPipelineAsync("plan --check", new Dictionary<string, string> { ["banner"] = "2" }, ExitCodes.ConditionFailed);
        Assert.Equal(names.Where(byHand.ContainsKey), OnCall.DriftOf(removed));

        // Once the files agree, no option is needed, not even to ask for the merge again.
        await person.RunPipelineAsync("apply", byHand);
        await person.RunPipelineAsync("plan --check", byHand);
        await person.RunPipelineAsync("apply", unrelated);
        Assert.Equal(new SortedDictionary<string, string>(unrelated, StringComparer.Ordinal), await person.ReadAsync(person.Written));
        if (isStaged)
        {
            await person.QsAsync($"rollout discard {person.Name}");
            await person.QsAsync($"rollout off {person.Name}");
        }
    }
}
