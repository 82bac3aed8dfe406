using System.Text;
using Quicksilver.Cli;
using Quicksilver.Cli.Login;
using Quicksilver.Cli.Streams;
using Quicksilver.Testing;

namespace Quicksilver.Scenarios.Tests;

/// <summary>One person's qs, in this process, with a file of its own. Every run is checked for tokens in what it prints.</summary>
internal sealed class LoginTerminal(IssuerCluster cluster)
{
    private readonly LoginCompany? _company;

    public LoginTerminal(LoginCompany company)
        : this(company.Cluster) => _company = company;

    public string Path { get; init; } = cluster.PathOf($"{System.IO.Path.GetRandomFileName()}/login.json");

    /// <summary>What the person types; null for no terminal.</summary>
    public Stream? Keyboard { get; init; }

    public SavedLogin Saved => new LoginFile(Path).Read()!;

    private static CancellationToken Stop => TestContext.Current.CancellationToken;

    public Task<string> LoginAsync(string user, string options = "--browser", int code = 0, string? node = null) => RunAsync(
        $"login {node ?? _company!.Node()} --authorities {cluster.Authorities} {options}".Trim(), code,
        (address, _) => OpenIdProvider.SignInAsync(address, _company!.Pem, user, Stop));

    /// <summary>Returns the output and the errors.</summary>
    /// <param name="person">Gets the address that the command prints, and can interrupt the command.</param>
    public async Task<string> RunAsync(string line, int code = 0, Func<Uri, CancellationTokenSource, Task>? person = null)
    {
        using var output = new MemoryStream();
        using var interrupt = CancellationTokenSource.CreateLinkedTokenSource(Stop);
        await using var errors = new Screen();
        var args = (line.Contains("--timeout") ? line : $"{line} --timeout 60").Split(' ');
        var around = new Surroundings(output, errors) { LoginPath = Path, Interrupted = interrupt.Token };
        around = Keyboard is null ? around : around with { InputIsTyped = true, Input = () => Keyboard };
        var running = Task.Run(() => QsCommand.RunAsync(args, around), Stop);
        if (person is not null && await Task.WhenAny(running, errors.Address.Task).WaitAsync(Eventually.Deadline, Stop) != running)
        {
            await person(await errors.Address.Task, interrupt);
        }

        var ended = await running.WaitAsync(Eventually.Deadline, Stop);
        var said = Encoding.UTF8.GetString(output.ToArray()) + errors;
        Assert.True(ended == code, $"qs {line} ended with {ended}: {said}");
        Assert.DoesNotContain("eyJhb", said);
        Assert.DoesNotContain(new LoginFile(Path).ReadIfValid()?.Tokens.RefreshToken ?? "eyJhb", said);
        return said;
    }

    public Task EditAsync(Func<SavedLogin, SavedLogin> edit) =>
        new LoginFile(Path).ChangeAsync(() => Task.FromResult<SavedLogin?>(edit(Saved)), Stop);

    /// <summary>As on the next morning.</summary>
    public Task ExpireAsync() => EditAsync(saved => saved with { Tokens = new("expired", saved.Tokens.RefreshToken, default, default) });

    internal sealed class Screen : StringWriter
    {
        public TaskCompletionSource<Uri> Address { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override Task WriteLineAsync(string? value)
        {
            _ = value!.StartsWith("http", StringComparison.Ordinal) && Address.TrySetResult(new(value));
            return base.WriteLineAsync(value);
        }
    }
}
