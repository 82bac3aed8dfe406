using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Parsing;
using Quicksilver.Cli.Apply;
using Quicksilver.Cli.CommandLine;
using Quicksilver.Cli.Commands;
using Quicksilver.Cli.Login;
using Quicksilver.Cli.Streams;
using Quicksilver.Client;
using Quicksilver.Cluster;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Cli;

/// <summary>The command tree of <c>qs</c> and its one way of ending.</summary>
internal static class QsCommand
{
    internal const string GatewayVariable = "QUICKSILVER_GATEWAY";
    internal const string CertificateVariable = "QUICKSILVER_CERTIFICATE";
    internal const string CredentialsVariable = "QUICKSILVER_CREDENTIALS";

    /// <summary>Runs one command line. Results go to <paramref name="output"/>, messages to <paramref name="errors"/>.</summary>
    public static Task<int> RunAsync(string[] args, Stream output, TextWriter errors) => RunAsync(args, new Surroundings(output, errors));

    internal static async Task<int> RunAsync(string[] args, Surroundings around)
    {
        try
        {
            return await RunLineAsync(args, around);
        }
        catch (ReaderGoneException)
        {
            // As 'qs --help | head -1'.
            return ExitCodes.Ok;
        }
        catch (LoginException e)
        {
            await around.Messages.WriteLineAsync($"qs: {e.Message}");
            return e.ExitCode;
        }
        catch (IOException e)
        {
            await around.Messages.WriteLineAsync($"qs: {e.Message}");
            return ExitCodes.Error;
        }
    }

    private static async Task<int> RunLineAsync(string[] args, Surroundings around)
    {
        var root = Build(around);
        if (args is [])
        {
            root.WriteHelp(around.Errors);
            return ExitCodes.Usage;
        }

        Arrangement line;
        try
        {
            line = Arrangement.Of(root, args);
        }
        catch (FormatException e)
        {
            await around.Messages.WriteLineAsync($"qs: {e.Message}");
            await around.Messages.WriteLineAsync("Try 'qs --help'.");
            return ExitCodes.Usage;
        }

        // Without the library's own signal handlers and its exit codes after two seconds: see Interrupts.
        await using var output = new StreamWriter(around.Output, leaveOpen: true);
        var configuration = new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null, Output = output, Error = around.Errors };
        if (line.IsHelpInPlaceOfText)
        {
            await around.Messages.WriteLineAsync("qs: '--help' stands in the place of a key or value. If it is meant as one, write '--' before it.");
            configuration.Output = around.Errors;
            await Parse(root, line).InvokeAsync(configuration, around.Interrupted);
            return ExitCodes.Usage;
        }

        var result = Parse(root, line);
        if (result.Errors.Count > 0 && result.CommandResult.Command is { Action: null, Subcommands: [_, ..] commands } group)
        {
            await around.Messages.WriteLineAsync($"qs: '{group.Name}' needs a command: {string.Join(", ", commands.Select(command => command.Name))}.");
            return ExitCodes.Usage;
        }

        return result.Errors.Count > 0
            ? await RefuseAsync(around, result.Errors.Select(error => error.Message))
            : await result.InvokeAsync(configuration, around.Interrupted);
    }

    private static async Task<int> RefuseAsync(Surroundings around, IEnumerable<string> problems)
    {
        foreach (var problem in problems)
        {
            await around.Messages.WriteLineAsync($"qs: {problem}");
        }

        await around.Messages.WriteLineAsync("Try 'qs --help'. Write '--' before a key or value that looks like an option.");
        return ExitCodes.Usage;
    }

    /// <summary>The whole tree, which does nothing before it is invoked.</summary>
    internal static GroupedRoot Build(Surroundings around)
    {
        var common = new CommonOptions();
        var root = new GroupedRoot("qs reads, writes and inspects a Quicksilver cluster.");

        // '/h' and '/?' are keys.
        root.Options.Remove(root.Options.OfType<HelpOption>().Single());
        var help = new HelpOption("--help", "-h", "-?");
        help.Action = new HelpWithExamples((HelpAction)help.Action!);
        root.Options.Add(help);
        root.Options.OfType<VersionOption>().Single().Action = new HelpCommands.VersionAction();
        root.Options.Add(common.Gateway);
        root.Options.Add(common.Context);
        root.Options.Add(common.Json);
        root.Options.Add(common.Timeout);
        root.Options.Add(common.Certificate);
        root.Options.Add(common.Credentials);
        root.Options.Add(common.TokenFile);
        root.Options.Add(common.TokenCommand);
        root.Options.Add(common.Principal);
        root.Options.Add(common.Authorities);

        Command Add(Command command, Func<ParseResult, Invocation, Task<int>> run)
        {
            command.SetAction((parsed, cancellation) => InvokeAsync(common, parsed, run, around with { Interrupted = cancellation }));
            return command;
        }

        root.AddGroup(
            "Keys and flags", ValueCommands.Get(Add), ValueCommands.Put(Add), DeleteCommand.Build(Add), ScanCommand.Build(Add),
            WatchCommand.Build(Add), FlagCommands.Build(Add), KeyspaceCommands.Build(Add));
        root.AddGroup("Files", ApplyCommands.Plan(Add), ApplyCommands.Apply(Add), ImportCommand.Build(Add), ExportCommand.Build(Add));
        root.AddGroup(
            "Safe changes", RolloutCommands.Build(Add), ReadersCommand.Build(Add), GuardCommands.Build(Add), HistoryCommand.Build(Add),
            UndoCommand.Build(Add), AuditCommand.Build(Add));
        root.AddGroup(
            "Access", LoginCommand.Build(Add, common), LogoutCommand.Build(Add, common), ContextCommands.Build(Add), AccessCommands.Build(Add),
            CertificateCommands.Build(Add));
        root.AddGroup(
            "The cluster", StatusCommand.Build(Add), DashboardCommand.Build(Add), LagCommand.Build(Add), VerifyCommand.Build(Add),
            BackupCommands.Backup(Add), BackupCommands.Restore(Add), InviteCommands.Build(Add), HubCommands.Build(Add),
            ReplicationCommands.Build(Add), ShardCommands.Build(Add), NodeCommands.Build(Add), ArchiveCommands.Build(Add));
        root.AddGroup("This tool", HelpCommands.Help(Add), HelpCommands.Version(Add), HelpCommands.Completion(Add));
        return root;
    }

    /// <summary>As <see cref="Build(Surroundings)"/>, for who only reads the tree.</summary>
    internal static RootCommand Build(Stream output, TextWriter errors) => Build(new Surroundings(output, errors));

    /// <summary>Reads a command line as <see cref="RunAsync(string[], Stream, TextWriter)"/> does. Throws <see cref="FormatException"/> for an option that there is not.</summary>
    internal static ParseResult Parse(RootCommand root, string[] args) => Parse(root, Arrangement.Of(root, args));

    /// <summary>A value may begin with '@'; it is not the name of a file with arguments.</summary>
    private static ParseResult Parse(RootCommand root, Arrangement line) => root.Parse(line.Words(), new() { ResponseFileTokenReplacer = null, EnablePosixBundling = false });

    internal static async Task<int> InvokeAsync(CommonOptions common, ParseResult parsed, Func<ParseResult, Invocation, Task<int>> run, Surroundings around)
    {
        var token = new OutsideIdentity(
            parsed.GetValue(common.TokenFile), parsed.GetValue(common.TokenCommand), parsed.GetValue(common.Principal),
            parsed.GetValue(common.Authorities));

        // Variables may be left from work on another cluster, and must not override a sign-in that is named.
        var context = parsed.GetValue(common.Context);
        Func<string, string?> variable = context is null ? Variables.Find : _ => null;
        var identity = Identity.Of(parsed.GetValue(common.Certificate), parsed.GetValue(common.Credentials), variable, token);
        var gateways = common.GatewaysOf(parsed);
        if (identity.IsExplicit && context is not null)
        {
            throw new LoginException("--context cannot be combined with a certificate, credentials or a token.", ExitCodes.Usage);
        }

        RememberedGateways? remembered = null;
        if (!identity.IsExplicit && await LoginSession.FindAsync(parsed, gateways, context, around) is { } login)
        {
            remembered = gateways is null ? new() : null;
            (identity, gateways) = (identity with { Token = login.Complete(token, variable) }, gateways ?? login.Cluster.Gateways);
        }
        else if (identity is { IsExplicit: false, Token: null } && !Needs.Of(parsed).IsLocal
            && FindAdministrator(around, gateways) is { } admin)
        {
            var hub = new HubGateways(admin);
            remembered = gateways is null ? new(hub.Remember) : null;
            (identity, gateways) = (identity with { Certificate = admin.Certificate }, gateways ?? hub.Find());
        }

        if (parsed.CommandResult.Command.Name != LoginCommand.Name && identity.Problem() is { } problem)
        {
            await around.Messages.WriteLineAsync($"qs: {problem}");
            return ExitCodes.Usage;
        }

        if (around.OwnsProcess && (identity.Certificate ?? identity.Credentials) is not null
            && !Needs.Of(parsed).SystemAuthorities(parsed))
        {
            SystemAuthorities.Skip(identity.Certificate is { } certificate ? CertificateFiles.Of(certificate) : null);
        }

        gateways ??= [identity.FindDefaultGateway(parsed, around)];
        foreach (var gateway in gateways)
        {
            if (!GatewayAddress.TryParse(gateway, out _))
            {
                await around.Messages.WriteLineAsync($"qs: --gateway is '{gateway}': write HOST:PORT, for example {QuicksilverClientOptions.DefaultGateway}.");
                return ExitCodes.Usage;
            }
        }

        gateways = NewestSource.IsAskedFor(parsed) ? await NewestSource.ResolveAsync(gateways, around.OwnsProcess) : gateways;
        await using var invocation = new Invocation(gateways, parsed.GetValue(common.Json), TimeSpan.FromSeconds(parsed.GetValue(common.Timeout)), around)
        {
            Certificate = identity.Certificate, Credentials = identity.Credentials, Token = identity.Token, Remembered = remembered,
        };
        var code = await RunAsync(parsed, run, invocation);
        await invocation.StagedWrites.ReportAsync();
        await (identity.Token?.Login?.EndAsync() ?? Task.CompletedTask);
        around.Exit?.Invoke(code);
        return code;
    }

    /// <summary>
    /// What <c>quicksilver init</c> has left on a hub machine, unless the command is for a development cluster beside it.
    /// </summary>
    private static AdminContext? FindAdministrator(Surroundings around, string[]? gateways) =>
        around.LoginPath is { } path && new AdminContext(path) is { Gateways: [_, ..] own } admin
        && !(gateways ?? []).Except(own).Any(gateway => gateway.Split(':')[0] is "127.0.0.1" or "localhost")
            ? admin
            : null;

    private static async Task<int> RunAsync(ParseResult parsed, Func<ParseResult, Invocation, Task<int>> run, Invocation invocation)
    {
        try
        {
            Ambiguities.Refuse(parsed);
            CertificateNotice.Write(invocation);
            await invocation.RequireAsync(Needs.Of(parsed));
            return await run(parsed, invocation);
        }
        catch (Exception e) when (e is ReaderGoneException || (invocation.IsReaderGone && e is OperationCanceledException))
        {
            // Who asked has enough: the end that was meant.
            return ExitCodes.Ok;
        }
        catch (QuicksilverException e)
        {
            return Complain(invocation, parsed, e);
        }
        catch (MalformedDataException e)
        {
            Complain(invocation, $"Invalid answer from the node: {e.Message}");
            return ExitCodes.Error;
        }
        catch (Exception e) when (e is ArgumentException or FormatException)
        {
            Complain(invocation, e.Message);
            return ExitCodes.Usage;
        }
        catch (UnauthorizedAccessException e) when (e.InnerException is IOException)
        {
            Complain(invocation, $"{e.Message} Run the command as the owner of that path, or give the path to {Environment.UserName} with chown.");
            return ExitCodes.Error;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            Complain(invocation, e.Message);
            return ExitCodes.Error;
        }
        catch (OperationCanceledException e)
        {
            // A write that was on its way may have happened: the exception inside says so and names it.
            if (e.InnerException is QuicksilverException inner)
            {
                return Complain(invocation, parsed, inner);
            }

            Complain(invocation, "interrupted");
            return ExitCodes.Error;
        }
    }

    private static string OutcomeOf(int code) => code switch
    {
        ExitCodes.Unknown => "unknown",
        ExitCodes.Unavailable => "unavailable",
        ExitCodes.NotFound => "keyspaceNotFound",
        _ => "refused",
    };

    /// <summary>Returns the exit code.</summary>
    private static int Complain(Invocation invocation, ParseResult parsed, QuicksilverException e)
    {
        var code = ExitCodes.For(e);
        var message = e.Message;
        if (e.Code is QuicksilverErrorCode.Unavailable or QuicksilverErrorCode.OutcomeUnknown && invocation.MayHaveTimedOut)
        {
            message += FormattableString.Invariant($" To wait longer than {invocation.Deadline.TotalSeconds:0.###} s, set --timeout.");
        }

        if (e.Code == QuicksilverErrorCode.KeyspaceNotFound && invocation.IsOfPrincipal)
        {
            message += " A keyspace in which these credentials have no right also appears not to exist.";
        }

        if (e.Code == QuicksilverErrorCode.AccessDenied && Needs.Of(parsed).Operation == AdminOperation.ManageAccess
            && !KnownTexts.NamesAccessRight(message))
        {
            message += " This command needs the right --access.";
        }

        if (invocation.Resumption is not null)
        {
            message = KnownTexts.ReplaceNothingChangedByCall(message, "That transaction was not written");
        }

        if (e.OperationId is not { } id)
        {
            Complain(invocation, message);
            return code;
        }

        if (invocation.Json)
        {
            invocation.WriteJson(json =>
            {
                json.WriteString("outcome", OutcomeOf(code));
                json.WriteString("operationId", id.ToString());
            });
        }

        // The advice of the exception is for programs.
        var takesId = parsed.CommandResult.Command.Options.Any(static option => option.Name == ValueCommands.OperationIdName);
        var advice = takesId ? $"Run the same command again with {ValueCommands.OperationIdName} {id}."
            : invocation.Resumption ?? "Check whether the change was made before you run the command again.";
        Complain(invocation, KnownTexts.ReplaceRetryAdvice(message, id.ToString(), advice));
        if (takesId && code == ExitCodes.Unknown)
        {
            invocation.Errors.WriteLine($"operation id: {id}");
        }

        return code;
    }

    /// <summary>Framework messages carry the name of a parameter that means nothing here.</summary>
    private static void Complain(Invocation invocation, string message) => invocation.Errors.WriteLine($"qs: {message.Split(" (Parameter '", StringSplitOptions.None)[0]}");
}

/// <summary>Options that every command has.</summary>
internal sealed class CommonOptions
{
    public Option<string[]> Gateway { get; } = new("--gateway", "-g")
    {
        Description = $"Gateway to connect to; repeat it for more, in order of preference. "
            + $"Default: ${QsCommand.GatewayVariable}, else that of qs login, else the machine's own node, "
            + $"else {QuicksilverClientOptions.DefaultGateway}",
        Recursive = true,
        HelpName = "HOST:PORT",
    };

    /// <summary>Those that the option or the variable names; null if neither does.</summary>
    public string[]? GatewaysOf(ParseResult parsed) => parsed.GetValue(Gateway) is { Length: > 0 } given
        ? given
        : parsed.GetValue(Context) is not null ? null
        : Variables.Find(QsCommand.GatewayVariable)?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    public Option<string?> Context { get; } = Text(
        "--context", "NAME", "Use this sign-in, whatever variables say. At a sign-in, this is its name. Default: see qs context list");

    public Option<string?> Certificate { get; } = new("--certificate")
    {
        Description = $"Certificate for a secured cluster, with its key and ca.pem beside it. Default: ${QsCommand.CertificateVariable}",
        Recursive = true,
        HelpName = "FILE",
    };

    public Option<string?> Credentials { get; } = new("--credentials")
    {
        Description = $"Credentials from qs access add, instead of a certificate; --gateway is then the HTTP port of a node. Default: ${QsCommand.CredentialsVariable}",
        Recursive = true,
        HelpName = "FILE",
    };

    public Option<string?> TokenFile { get; } = Text(
        "--token-file", "FILE", $"Token of an outside issuer, instead of credentials. Default: ${OutsideIdentity.FileVariable}");

    public Option<string?> TokenCommand { get; } = Text(
        "--token-command", "COMMAND", $"Shell command that prints such a token. Default: ${OutsideIdentity.CommandVariable}");

    public Option<string?> Principal { get; } = Text(
        "--as", "PRINCIPAL", $"Use only this principal of that token. Default: ${OutsideIdentity.PrincipalVariable}");

    public Option<string?> Authorities { get; } = Text(
        "--authorities", "FILE", $"With such a token: the cluster's ca.pem. Default: ${OutsideIdentity.AuthoritiesVariable}");

    private static Option<string?> Text(string name, string value, string description) =>
        new(name) { Description = description, Recursive = true, HelpName = value };

    public Option<bool> Json { get; } = new("--json") { Description = "Print one JSON object per line, nothing else", Recursive = true };

    public Option<double> Timeout { get; } = TimeOptions.Seconds(
        "--timeout", "Time that one operation may take, with connecting and all retries: seconds, or 500ms or 2m", QuicksilverClientOptions.DefaultDeadline.TotalSeconds, 0.1, 3_600, isRecursive: true);
}

/// <summary>Checks of option values.</summary>
internal static class Checks
{
    public static Action<OptionResult> AtLeast(double least) => Between(least, double.MaxValue);

    public static Action<OptionResult> Between(double least, double most) => result =>
    {
        if (result.Tokens.Count == 0)
        {
            return;
        }

        if (result.Tokens[^1].Value.Contains(',', StringComparison.Ordinal))
        {
            // The library takes 0,5 for 5.
            result.AddError($"{result.IdentifierToken?.Value ?? result.Option.Name} is {result.Tokens[^1].Value}; write a decimal point, and no thousands separators.");
        }
        else if (double.TryParse(result.Tokens[^1].Value, System.Globalization.CultureInfo.InvariantCulture, out var value) && !(value >= least && value <= most))
        {
            var range = most == double.MaxValue ? $"at least {Text(least)}" : $"{Text(least)} to {Text(most)}";
            result.AddError($"{result.IdentifierToken?.Value ?? result.Option.Name} is {result.Tokens[^1].Value}; it must be {range}.");
        }
    };

    private static string Text(double value) => value.ToString(System.Globalization.CultureInfo.InvariantCulture);
}
