using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli.Trust;

/// <summary>
/// Tells a cluster without access rights from one that hides them. To a caller that may not read <see cref="AccessRows.Keyspace"/>,
/// nodes answer as if that keyspace did not exist.
/// </summary>
internal static class HiddenRights
{
    /// <summary>Returns whether the keyspace exists, and throws if it is hidden.</summary>
    public static async Task<bool> KeyspaceExistsAsync(Invocation run)
    {
        if (await run.Client.Catalog.FindAsync(AccessRows.Keyspace.Value, cancellation: run.Cancellation) is not null)
        {
            return true;
        }

        await ThrowIfHiddenAsync(run);
        return false;
    }

    /// <summary>For a command that has not found the keyspace.</summary>
    public static async Task ThrowIfHiddenAsync(Invocation run)
    {
        // A principal is a row of that keyspace, so the keyspace exists.
        if (run.IsOfPrincipal)
        {
            throw Denied("These credentials");
        }

        if (Commands.CertificateModeCommand.NameOf(run) is not { HasAllRights: false } name)
        {
            return;
        }

        // Every certificate may ask for the version of the rows. The second lookup finds a keyspace that has just been created.
        var session = await run.ConnectAsync();
        if (await NewestAccess.ReadAsync(session, run.Time).WaitAsync(run.Cancellation) is { } newest
            && newest.Version.Chain != ChainHash.Empty
            && await run.Client.Catalog.FindAsync(AccessRows.Keyspace.Value, ReadOptions.Linearizable, run.Cancellation) is null)
        {
            throw Denied($"The certificate of '{name.Principal}'");
        }
    }

    private static QuicksilverException Denied(string caller) =>
        new(QuicksilverErrorCode.AccessDenied, $"{caller} may not read access rights: that takes --access.");
}
