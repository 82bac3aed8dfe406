using Quicksilver.Core;

namespace Quicksilver.Cli.Login;

/// <summary>
/// The sign-ins of one user, one for each cluster. The first has the file at the given path, and the others are beside it with a number.
/// Invariant: a sign-in never moves to another file, because running commands renew it there. Throws <see cref="LoginException"/>.
/// </summary>
internal sealed class LoginContexts(string path)
{
    private const int MaxContexts = 100;

    private string ChoicePath => path + ".current";

    private IEnumerable<LoginFile> Files => Enumerable.Range(1, MaxContexts).Select(FileOf);

    /// <summary>It does not exist after a sign-out, so that no other cluster takes its place unasked.</summary>
    public LoginFile Current
    {
        get
        {
            try
            {
                return FileOf(File.Exists(ChoicePath) && int.TryParse(File.ReadAllText(ChoicePath), out var number) ? number : 1);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                throw new LoginException($"Cannot read '{ChoicePath}': {e.Message} Correct its owner, or delete it.");
            }
        }
    }

    public static LoginContexts Of(Invocation run) => new(
        run.Around.LoginPath ?? throw new LoginException($"There is no file to keep a sign-in in. Name one in ${LoginFile.Variable}."));

    /// <summary>Without the corrupted ones.</summary>
    public List<(LoginFile File, SavedLogin Saved)> ReadAll() =>
        [.. from file in Files where file.Exists let saved = file.ReadIfValid() where saved is not null select (file, saved)];

    public LoginFile Get(string name) => ReadAll().Find(one => one.Saved.Context == name).File
        ?? throw new LoginException($"There is no sign-in named '{name}'. {Choices()}", ExitCodes.Usage);

    public string Choices() => ReadAll() is [_, ..] all
        ? $"Choose one of {string.Join(", ", all.Select(one => one.Saved.Context))} with 'qs context use NAME' or --context."
        : "Run 'qs login'.";

    /// <summary>Where a new sign-in goes: in place of one with that name or to that cluster, else to a free file.</summary>
    /// <param name="wanted">Null for the name that it had, or one made of the cluster's.</param>
    public (LoginFile File, string Name) Place(KnownCluster cluster, string? wanted)
    {
        var all = ReadAll();
        var (file, replaced) = all.Find(one => one.Saved.Context == wanted) is { File: not null } named ? named : all.Find(one =>
            one.Saved.Cluster.Gateways.Intersect(cluster.Gateways).Any()
            || (one.Saved.Cluster.Uuid, one.Saved.Cluster.Authorities) == (cluster.Uuid, cluster.Authorities));
        string[] names = [cluster.Name ?? cluster.Gateways[0], cluster.Gateways[0]];
        return (
            file ?? Files.FirstOrDefault(free => !all.Exists(one => one.File.Location == free.Location))
                ?? throw new LoginException($"There are {MaxContexts} sign-ins. End one with 'qs logout'."),
            wanted ?? replaced?.Context ?? names.FirstOrDefault(name => !all.Exists(one => one.Saved.Context == name), names[^1]));
    }

    public void Choose(LoginFile file)
    {
        var partial = $"{ChoicePath}.{Environment.ProcessId}";
        File.WriteAllText(partial, $"{Files.TakeWhile(other => other.Location != file.Location).Count() + 1}");
        LocalDisk.Replace(partial, ChoicePath);
    }

    private LoginFile FileOf(int number) => new(number == 1 ? path : $"{path}.{number}");
}
