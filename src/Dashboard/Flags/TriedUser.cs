using System.Text;
using Quicksilver.Api;
using Quicksilver.FeatureManagement;

namespace Quicksilver.Dashboard;

/// <summary>For whom a flag is evaluated, in which application, and when.</summary>
/// <param name="User">Null for an anonymous user.</param>
/// <param name="Prefixes">With which the application reads, as layers. A percentage hashes the name without its prefix.</param>
/// <param name="At">Null for now.</param>
internal sealed record TriedUser(
    string? User = null, string[]? Groups = null, string[]? Prefixes = null, DateTimeOffset? At = null, Dictionary<string, string>? Attributes = null)
{
    // As in OFREP.
    private const int MaxGroups = 256;
    private const int MaxNameLength = 1_024;

    private const int MaxPrefixes = 16;

    public void ThrowIfUnusable()
    {
        string?[] names = [User ?? "", .. Groups ?? [], .. Prefixes ?? []];
        if (Groups?.Length > MaxGroups || Prefixes?.Length > MaxPrefixes || names.Any(name => name is not { Length: <= MaxNameLength }))
        {
            throw new BadRequestException(
                $"The limits are {MaxGroups} groups, {MaxPrefixes} prefixes and {MaxNameLength} characters a name. None can be null.");
        }
    }

    /// <param name="query">Its keyspace has the segments.</param>
    public async ValueTask<TriedResult> EvaluateAsync(Flag flag, PageQuery query, TimeProvider time)
    {
        var whole = await new SegmentReader(query.Keyspace, Prefixes ?? [], PageQuery.SmallValues).ReadAsync(flag, query.Cancellation).ConfigureAwait(false);
        var attributes = Attributes?.ToDictionary(one => one.Key, one => one.Value is null ? null : AttributeValues.Parse(one.Value));
        var (who, clock) = (new FlagUser(User, Groups ?? [], attributes), At is { } at ? new FixedTime(at) : time);
        var result = await whole.EvaluateAsync(who, clock).ConfigureAwait(false);
        var value = result.Value is null ? null : Encoding.UTF8.GetString(result.Value);
        return new(result.IsEnabled, result.Reason, result.Variant, value, result.NeedsUser, result.Problem, [.. whole.Explain(who, result, clock)]);
    }
}

/// <summary>A <see cref="FlagResult"/> for the page.</summary>
/// <param name="Value">Of the variant: a string that contains JSON, because a browser would round long numbers.</param>
/// <param name="Reasons">Whether the user is in each segment of the flag, and why not.</param>
internal sealed record TriedResult(
    bool IsEnabled, string? Reason, string? Variant, string? Value, bool NeedsUser, string? Problem, string[] Reasons);
