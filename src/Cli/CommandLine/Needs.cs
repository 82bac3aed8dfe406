using System.CommandLine;
using Quicksilver.Model;

namespace Quicksilver.Cli.CommandLine;

/// <summary>What a command needs of a cluster and of this machine.</summary>
/// <param name="Operation">That its caller must be permitted; unspecified for a command that calls no cluster.</param>
/// <param name="Changes">True if it can change the cluster or its data.</param>
internal sealed record Needs(AdminOperation Operation, bool Changes)
{
    public static readonly Needs Local = new(AdminOperation.Unspecified, Changes: false);
    public static readonly Needs Read = new(AdminOperation.Connect, Changes: false);
    public static readonly Needs Write = new(AdminOperation.Connect, Changes: true);
    public static readonly Needs See = new(AdminOperation.SeeCluster, Changes: false);
    public static readonly Needs Steer = new(AdminOperation.SteerCluster, Changes: true);
    public static readonly Needs Change = new(AdminOperation.ChangeCluster, Changes: true);
    public static readonly Needs Backup = new(AdminOperation.TakeBackup, Changes: false);
    public static readonly Needs ReadAccess = new(AdminOperation.ManageAccess, Changes: false);
    public static readonly Needs ChangeAccess = new(AdminOperation.ManageAccess, Changes: true);

    public bool IsLocal => Operation == AdminOperation.Unspecified;

    /// <summary>What a node is asked about first, so that a command does not stop halfway for lack of a right.</summary>
    public AdminOperation[] CheckedFirst => Operation switch
    {
        AdminOperation.SteerCluster => [Operation, AdminOperation.SeeCluster],
        AdminOperation.SeeCluster or AdminOperation.ChangeCluster or AdminOperation.TakeBackup => [Operation],
        _ => [],
    };

    /// <summary>Whether a command line needs the certificate authorities of the system, which take long to load.</summary>
    public Func<ParseResult, bool> SystemAuthorities { get; private init; } = static _ => false;

    /// <summary>For a command that calls an issuer, or starts a program, which inherits the environment.</summary>
    internal Needs WithOtherServers => this with { SystemAuthorities = static _ => true };

    /// <summary>For a command whose arguments can name a blob storage.</summary>
    internal Needs WithUrls =>
        this with { SystemAuthorities = static parsed => parsed.Tokens.Any(word => word.Value.Contains("://", StringComparison.Ordinal)) };

    public static Needs Of(ParseResult parsed) => (parsed.CommandResult.Command as Verb)?.Needs ?? Local;
}
