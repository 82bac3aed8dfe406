namespace Quicksilver.Model;

/// <summary>
/// The advice about hub members that depends on how a node was set up. Each text starts in lower case and lacks the last full stop.
/// A setup that is null or unknown is one by hand.
/// </summary>
internal static class SetupAdvice
{
    /// <summary>By <c>quicksilver init</c> or <c>quicksilver join</c>, so the node learns the hub's members by itself.</summary>
    public const string Joined = "joined";

    public const string Chart = "chart";

    public const string Development = "development";

    public static string AddMember(string? setup) => setup switch
    {
        Joined => "run 'qs invite --hub' on a hub machine, and the command that it prints on a new machine",
        Chart => "set hub.members of the Helm release to 3 or 5, and the operator adds each pod that runs",
        _ => "start a new hub node, and run the command that its log shows (maintenance.md#nodes-that-were-set-up-by-hand)",
    };

    public static string ReplaceMember(string? setup, string member) => setup == Chart
        ? $"run 'kubectl delete --wait=false pvc/data-{member} pod/{member}' in its namespace, and the operator repairs the member"
        : $"run 'qs hub remove {member}' and add another member: {AddMember(setup)}";
}
