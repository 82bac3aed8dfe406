using Quicksilver.Contracts;
using Quicksilver.Model;

namespace Quicksilver.Grains;

/// <summary>Passes a read on. An upstream of version 0.3 rejects a <see cref="PrincipalSet"/>, and is then asked for each member.</summary>
internal static class ForwardedRead
{
    /// <param name="merge">Joins the answers of the members that were served; null to take the first.</param>
    public static ValueTask<T> AskAsync<T>(ReadRequirement requirement, Func<ReadRequirement, ValueTask<T>> ask, Func<T[], T>? merge = null)
        where T : class, IReadAnswer =>
        requirement.OnBehalf is { } set && PrincipalSet.Is(set) ? AskForSetAsync(requirement, ask, merge) : ask(requirement);

    /// <summary>The first names of all lists. None is skipped, because each list has as many as the limit unless it is whole.</summary>
    public static ListKeyspacesAnswer Merge(ListKeyspacesAnswer[] lists, int limit)
    {
        var all = lists.SelectMany(list => list.Keyspaces).DistinctBy(keyspace => keyspace.Name)
            .OrderBy(keyspace => keyspace.Name.Value, StringComparer.Ordinal).ToList();
        return lists.MaxBy(list => list.Context.Position.Revision.Value)! with
        {
            Keyspaces = [.. all.Take(limit)], HasMore = all.Count > limit || Array.Exists(lists, list => list.HasMore),
        };
    }

    private static async ValueTask<T> AskForSetAsync<T>(
        ReadRequirement requirement, Func<ReadRequirement, ValueTask<T>> ask, Func<T[], T>? merge)
        where T : class, IReadAnswer
    {
        var answer = await ask(requirement).ConfigureAwait(false);
        if (answer.Status != ReadStatus.CredentialRefused)
        {
            return answer;
        }

        var answers = await Task.WhenAll(PrincipalSet.MembersOf(requirement.OnBehalf!).Select(
            member => ask(requirement with { OnBehalf = member.Principal, Credential = member.Credential }).AsTask()))
            .ConfigureAwait(false);
        var best = answers.MinBy(one => one.Status switch
        {
            // A list is not whole while one of its parts has failed.
            ReadStatus.Ok => merge is null ? 0 : 2,
            ReadStatus.Denied => 3,
            ReadStatus.KeyspaceNotFound => 4,
            ReadStatus.CredentialRefused => 5,
            _ => 1,
        }) ?? answer;
        return merge is not null && best.Status == ReadStatus.Ok ? merge(Array.FindAll(answers, one => one.Status == ReadStatus.Ok)) : best;
    }
}
