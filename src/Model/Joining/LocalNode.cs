using Quicksilver.Core;

namespace Quicksilver.Model;

/// <summary>
/// What every user of a machine may know about the service that <c>init</c> or <c>join</c> has installed. Only root can read its settings.
/// </summary>
/// <param name="Gateway">As this machine reaches it.</param>
/// <param name="Http">As this machine reaches it.</param>
internal sealed record LocalNode(string Name, bool IsHub, string Gateway, string Http)
{
    /// <summary>Beside the state directory, which other users cannot enter.</summary>
    public const string UsualFile = $"{SystemdHost.StateDirectory}.node";

    /// <summary>Null on other machines. Throws <see cref="IOException"/>.</summary>
    public static LocalNode? Find(string? file) => File.Exists(file) ? JoinRows.Read<LocalNode>(File.ReadAllBytes(file)) : null;

    public void Save()
    {
        if (Find(UsualFile) != this)
        {
            var staged = $"{UsualFile}.partial";
            File.Delete(staged);
            PublicFiles.Create(staged, JoinRows.Write(this), isProgram: false);
            PrivateFiles.Commit(UsualFile, staged);
        }
    }
}
