using System.Globalization;
using System.Net.Sockets;
using Quicksilver.Core;
using Quicksilver.Model;
using Quicksilver.Storage;

namespace Quicksilver.Hosting;

/// <summary>
/// Tells a supervisor that a failure may pass by itself. One <see cref="ExitCode"/> covers both a full disk and a corrupted one, and its
/// meaning is fixed. So the supervisor names a further code in <see cref="Variable"/>, as the systemd unit does.
/// </summary>
internal static class PassingTrouble
{
    public const string Variable = "QUICKSILVER_RETRY_EXIT_CODE";

    /// <param name="code">The usual code for this failure.</param>
    /// <param name="hasRun">True if the data directory is there, and a node has used it.</param>
    public static int ExitCodeFor(Exception e, int code, bool hasRun) =>
        byte.TryParse(Environment.GetEnvironmentVariable(Variable), CultureInfo.InvariantCulture, out var retry) && retry != ExitCode.Ok
        && MayPass(e, hasRun) ? retry : code;

    public static bool MayPass(Exception e, bool hasRun) => e switch
    {
        // The volume with a file or with the data may not be mounted yet, so it is not known whether the node has run.
        ConfigurationException { Cause: FileNotFoundException or DirectoryNotFoundException } => true,
        StorageException { Fault: StorageFault.Io } when !hasRun => true,

        // A clock that is far ahead looks exactly like a certificate that has expired.
        ConfigurationException { Key: var key } => hasRun && (key == "Quicksilver:Security" || key == KnownSettings.Authority.Name),
        PortInUseException port => hasRun && (port.IsTaken || port.HasNoAddress),
        StorageException { Fault: StorageFault.InUse } or StorageException { NeedsSpace: true } or SocketException or OutOfMemoryException => true,
        StorageException { Fault: StorageFault.Io } when NamesFullDisk(e.Message) => true,
        IOException io when LocalDisk.IsFull(io) => true,
        _ => e.InnerException is { } inner && MayPass(inner, hasRun),
    };

    /// <summary>RocksDB gives only the text of the error.</summary>
    private static bool NamesFullDisk(string message) => Array.Exists(
        ["No space left", "quota exceeded"], phrase => message.Contains(phrase, StringComparison.OrdinalIgnoreCase));
}
