using System.Globalization;
using Quicksilver.Api;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// The rule for administration that a region or a dashboard passes on. The request that it allows always names a principal, whose own
/// rights <see cref="AdminHandler"/> then judges.
/// </summary>
internal sealed class RelayRules(ReadRules reads, PassedTokens tokens, RelayTable table)
{
    /// <param name="sent">Its principal is null if the caller acts for itself.</param>
    public async ValueTask<Decision<(CallerIdentity?, AdminCall)>> NeedsTokenOrSameRightAsync(
        LimitedCaller who, (CallerIdentity? Principal, AdminCall Call) sent)
    {
        if (sent.Principal is { } named && await tokens.FindOwnerAsync(named.Principal, named.Credential) is { } owner)
        {
            sent.Principal = named with { Credential = CredentialId.WithoutToken(named.Credential), Writer = owner.Writer };
            return Decision.Allow(sent);
        }

        if (AdminMethods.Find(sent.Call.Method) is not { } method || table.Find(method) is not { } row
            || (sent.Principal is null && who.Name.IsNode))
        {
            return Refusal.Of(AdminOperation.Unspecified);
        }

        var operation = row.OperationWith(method.Unpack(sent.Call));
        if (sent.Principal is null)
        {
            sent.Principal = new(who.Name.Principal, CredentialId.Certificate, null);
            return Verdict.Of(who, operation).For(sent);
        }

        // Every principal may ask for its own rights, but not for those of another one.
        if (Verdict.Of(who, operation == AdminOperation.Connect ? AdminOperation.SeeCluster : operation) is Refusal refusal)
        {
            return refusal;
        }

        return MaySeeAnswer(who, method, sent.Call).For(sent);
    }

    /// <summary>The caller sees the answer that it passes on. So a read also needs the caller's own right to read.</summary>
    private Verdict MaySeeAnswer(LimitedCaller who, AdminMethod method, AdminCall call)
    {
        switch (method.Info.DeclaringType!.Name, method.Info.Name)
        {
            case (nameof(IKeyspaceGrain), nameof(IKeyspaceGrain.Scan)):
                return uint.TryParse(call.Key, CultureInfo.InvariantCulture, out var keyspace)
                    ? reads.MayReadWhole(who, new(keyspace))
                    : ClusterRules.Nobody(who);
            case (nameof(ICatalogGrain), nameof(ICatalogGrain.Resolve)):
                return reads.MayResolve(who, method.Unpack(call).OfType<KeyspaceName>().Single());
            case (nameof(ISummaryGrain), nameof(ISummaryGrain.List)):
                return AccessRowRules.MayReadAll(who) ? ReadRules.MaySeeSummaries(who) : Refusal.ToRead(AccessRows.Keyspace.Value);
            case (nameof(IShardGrain) or nameof(IKeyspaceGrain) or nameof(ICatalogGrain) or nameof(ISummaryGrain), _):
                return ClusterRules.Nobody(who);
            default:
                return Verdict.Permitted;
        }
    }
}
