using Quicksilver.Core;

namespace Quicksilver.Aspire;

/// <summary>The ports and the temporary directory of a node, for as long as the app host runs.</summary>
internal sealed class NodeHome : IDisposable
{
    private readonly Lazy<DirectoryInfo> _directory = new(() => Directory.CreateTempSubdirectory("quicksilver-aspire-"));

    public PortLease Ports { get; } = new();

    public string DataDirectory => _directory.Value.FullName;

    public void Dispose()
    {
        Ports.Dispose();
        try
        {
            if (_directory.IsValueCreated)
            {
                _directory.Value.Delete(recursive: true);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The node is still stopping and has files open. They are among the temporary files of the system.
        }
    }
}
