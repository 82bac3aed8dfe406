using System.Net;
using System.Net.Sockets;
using Quicksilver.Sequencing;
using Quicksilver.Storage;
using Quicksilver.Testing;

namespace Quicksilver.Hosting.Tests;

/// <summary>Goal: a supervisor retries what may pass, and nothing that needs an operator. Method: a table of failures.</summary>
public sealed class PassingTroubleTests
{
    [Fact]
    public void Only_failures_that_may_pass_are_retried()
    {
        using var directory = new TempDirectory();
        using var taken = DataDirectory.Take(directory.Sub("data"));
        var port = new IPEndPoint(IPAddress.Loopback, 5);
        (Exception? Failure, bool AtFirst, bool Later)[] cases =
        [
            (Record.Exception(() => SettingsFile.Read(directory.Sub("unmounted/settings.json"))), true, true),
            (Record.Exception(() => HubFile.Read(directory.Sub("hub.json"))), true, true),
            (Record.Exception(() => DataDirectory.Take(taken.Path)), true, true),
            (new StorageException(StorageFault.Io, "IO error: No space left on device: 000012.log"), true, true),
            (new StorageException(StorageFault.Io, "Read-only file system"), true, false),
            (new IOException("Failed to bind", new SocketException((int)SocketError.AddressAlreadyInUse)), true, true),
            (new PortInUseException("x", port, SocketError.AddressAlreadyInUse), false, true),
            (new PortInUseException("x", port, SocketError.AddressNotAvailable), false, true),
            (new PortInUseException("x", port, SocketError.AccessDenied), false, false),
            (new ConfigurationException("Quicksilver:Role", "king", "use 'hub'."), false, false),
            (new StorageException(StorageFault.Corrupt, "checksum"), false, false),
            (new StorageException(StorageFault.Foreign, "another node"), false, false),
            (new NeedsRepairException("log lost"), false, false),
        ];
        Assert.All(cases, one => Assert.Equal(
            (one.AtFirst, one.Later),
            (PassingTrouble.MayPass(one.Failure!, hasRun: false), PassingTrouble.MayPass(one.Failure!, hasRun: true))));
    }
}
