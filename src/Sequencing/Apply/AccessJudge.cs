using System.Text;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Sequencing;

/// <summary>Judges what principals may write, by the policies as the batch sees them.</summary>
internal sealed class AccessJudge(ApplyBatch batch, RolloutJudge rollouts)
{
    private const string EndsLimits = "This deletion would give every certificate all rights. "
        + "If you intend that, first run: qs access certificates all";

    private const string ModeExpires = "The mode of certificates cannot expire, because every certificate would then get all rights.";

    public StagedPolicy<AccessPolicy> Policies { get; } = new(batch);

    /// <summary>Null where the principal may do this; else the outcome that refuses it.</summary>
    public CommitOutcome? Judge(ReadOnlySpan<byte> principal, in CommandView command, LogTime now)
    {
        var name = Encoding.ASCII.GetString(principal);
        return (WriteRights.NamedBy(command) ?? batch.FindKeyspace(command.Keyspace)?.Name) is { Value: var keyspace }
            ? WriteRights.Judge(Policies.Current.Of(name, now).At(batch.FeatureLevel), name, rollouts.Current.RightsOf(keyspace), command)
            : CommitOutcome.KeyspaceNotFound;
    }

    /// <inheritdoc cref="Author.OfSet"/>
    public static byte[] WriterOf(ReadOnlySpan<byte> set, ReadOnlySpan<byte> author) =>
        Encoding.ASCII.GetBytes(Author.OfSet(Encoding.ASCII.GetString(set), Encoding.ASCII.GetString(author)));

    /// <summary>What a principal may do; null for a writer who is none, and may everything.</summary>
    public Principal? Find(ReadOnlySpan<byte> principal, LogTime now) =>
        Author.IsPrincipal(principal)
            ? Policies.Current.Of(Encoding.ASCII.GetString(Author.PrincipalOf(principal)), now).At(batch.FeatureLevel)
            : null;

    /// <summary>Whether a principal may hear whether a write would change something: that tells him the value.</summary>
    public bool MayCompare(ReadOnlySpan<byte> principal, in CommandView command, LogTime now)
    {
        if (Find(principal, now) is not { } who || batch.FindKeyspace(command.Keyspace) is not { Name.Value: var of })
        {
            return true;
        }

        return WriteRights.MayCompare(who, rollouts.Current.RightsOf(of), command);
    }

    /// <summary>Why the policies must not be changed so, or null.</summary>
    public string? ProblemOf(in CommandView command, KeyspaceState keyspace) =>
        keyspace.Name == AccessPolicy.Keyspace
            ? Policies.Current.ProblemOf(
                command.MutationBytes, batch.FeatureLevel >= FeatureLevels.StrictApply, takesRevocations: batch.FeatureLevel >= FeatureLevels.Revocations,
                takesSignOuts: batch.FeatureLevel >= FeatureLevels.SignOuts, takesLogins: batch.FeatureLevel >= FeatureLevels.LoginSettings,
                takesEvaluate: batch.FeatureLevel >= FeatureLevels.EvaluateRight, takesTrust: batch.FeatureLevel >= FeatureLevels.Trust,
                takesModes: batch.FeatureLevel >= FeatureLevels.CertificateModes,
                takesMachines: batch.FeatureLevel >= FeatureLevels.Machines)
                ?? (ProtectsMode && Policies.After(keyspace.Id, command.MutationBytes)?.StoredMode is null ? EndsLimits : null)
                ?? (batch.FeatureLevel >= FeatureLevels.LimitedByDefault && ExpiresMode(command.MutationBytes) ? ModeExpires : null)
            : null;

    /// <summary>Without its row the mode is <c>all</c>, so an undo or a deleted prefix would end the limits unnoticed.</summary>
    private bool ProtectsMode =>
        batch.FeatureLevel >= FeatureLevels.LimitedByDefault && Policies.Current.Certificates == CertificateMode.Limited;

    private static bool ExpiresMode(ReadOnlySpan<byte> mutations)
    {
        var reader = new ByteReader(mutations);
        for (var left = reader.ReadCount(Limits.MaxMutations, "the number of mutations"); left > 0; left--)
        {
            if (MutationFormat.Read(ref reader) is { Kind: MutationKind.PutExpiring } put && CertificateRow.Is(put.Key))
            {
                return true;
            }
        }

        return false;
    }

    /// <inheritdoc cref="MachineRevocations.Add"/>
    public CommitOutcome? RevokeMachines(KeyspaceState keyspace, ref ReadOnlySpan<byte> mutations) =>
        keyspace.Name == AccessPolicy.Keyspace && batch.FeatureLevel >= FeatureLevels.Machines
            ? MachineRevocations.Add(Policies.Current, ref mutations)
            : null;
}
