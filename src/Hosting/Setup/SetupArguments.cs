using System.Globalization;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>A machine cannot be set up. The message has the cause and the fix.</summary>
internal sealed class SetupException(string message, int exitCode = Hosting.ExitCode.Configuration) : Exception(message)
{
    public int ExitCode => exitCode;
}

/// <summary>The command line of <c>quicksilver init</c> and <c>quicksilver join</c>.</summary>
internal sealed class SetupArguments
{
    public const string Help = """
        Sets this machine up as a node of a secured cluster. As root with systemd, it also installs and starts the service.
        If root runs it from an unpacked archive, it first installs both programs in /opt/quicksilver.

        Usage:
          quicksilver init CLUSTER --address HOST    Makes a new cluster, with this machine as its first hub member
          quicksilver join TOKEN --address HOST      Joins a cluster. TOKEN is from 'qs invite', or is a file that has it

        Options:
          --address HOST           IP address or DNS name of this machine, at which the other nodes reach it
          --name NAME              Name of the node. Default: the first unused one of its region, such as eu-0
          --host HOST              A further name for its certificate, such as that of a load balancer; can be repeated
          --directory PATH         Keeps the settings, certificates and data there, and installs no service
          --raft-port PORT         Raft port of a hub member. Default: 32000
          --authority-key FILE     With init: the saved ca.key, for a hub that is restored from a backup
          --Quicksilver:KEY=VALUE  A further setting of the node, for example --Quicksilver:Ports:Http=8443
                                   Without a value, it removes the setting

        Both commands can be repeated. A repeat keeps all earlier options but --directory, changes only what differs, and needs
        no valid token if there is nothing to do. The last line is "Nothing was changed.", or begins with "Changed: ".
        docs/deployment.md has the whole procedure.
        """;

    private const string SettingPrefix = "--Quicksilver:";

    private static readonly string[] s_options = ["--address", "--name", "--host", "--directory", "--raft-port", "--authority-key"];

    private readonly List<(string Option, string Value)> _options = [];
    private readonly List<string> _words = [];
    private readonly Dictionary<string, string> _settings = new(StringComparer.OrdinalIgnoreCase);
    private JoinToken? _token;

    /// <summary>Throws <see cref="SetupException"/>, whose message never quotes a token.</summary>
    /// <param name="args">The command, and what follows it.</param>
    public SetupArguments(string[] args)
    {
        IsInit = args[0] == "init";
        for (var i = 1; i < args.Length; i++)
        {
            var parts = args[i].Split('=', 2);
            if (!args[i].StartsWith('-'))
            {
                _words.Add(args[i]);
            }
            else if (parts is [var key, var value] && key.StartsWith(SettingPrefix, StringComparison.OrdinalIgnoreCase))
            {
                _settings[key[SettingPrefix.Length..]] = value;
            }
            else if (s_options.Contains(parts[0]) && (parts.Length == 2 || i + 1 < args.Length))
            {
                _options.Add((parts[0], parts.Length == 2 ? parts[1] : args[++i]));
            }
            else
            {
                throw new SetupException(
                    $"'{Names.Shown(parts[0])}' is not an option, or lacks its value. See quicksilver {args[0]} --help.");
            }
        }

        Check();
    }

    public bool IsInit { get; }

    /// <summary>The name of the cluster, or the token or its file.</summary>
    public string Subject => _words[0];

    /// <summary>Null if it is left out, or is still the placeholder that <c>qs invite</c> prints.</summary>
    public string? Address => Find("--address") is { } address and not "ADDRESS" ? address.Trim('[', ']') : null;

    public string? Name => Find("--name");

    public string? Directory => Find("--directory");

    public string? AuthorityKey => Find("--authority-key");

    public int? RaftPort => Find("--raft-port") is { } text ? int.Parse(text, CultureInfo.InvariantCulture) : null;

    public IEnumerable<string> Hosts => _options.Where(given => given.Option == "--host").Select(given => given.Value);

    /// <summary>By their keys below <c>Quicksilver</c>.</summary>
    public Dictionary<string, string> Settings => _settings.Where(setting => setting.Value.Length > 0).ToDictionary(_settings.Comparer);

    /// <summary>The keys of the settings to remove.</summary>
    public IEnumerable<string> Unset => _settings.Keys.Where(key => _settings[key].Length == 0);

    /// <summary>Reads its file only once, because that may be a pipe. Also throws <see cref="FormatException"/>.</summary>
    public JoinToken ReadToken()
    {
        if (Subject.Contains(JoinToken.Prefix, StringComparison.Ordinal))
        {
            return JoinToken.Parse(Subject);
        }

        return _token ??= File.Exists(Subject)
            ? JoinToken.Parse(TextFile.Read(Subject, isStrict: false, open: ServiceUser.OpenRead))
            : throw new SetupException(
                $"The argument is neither a file nor a token, which begins with {JoinToken.Prefix}. Make one with qs invite.");
    }

    public SetupException Usage() =>
        new($"Write 'quicksilver {(IsInit ? "init prod" : "join TOKEN")} --address 10.0.0.1', with the address of this machine.");

    private string? Find(string option) => _options.FindLast(given => given.Option == option).Value;

    private void Check()
    {
        if (_words.Count != 1)
        {
            throw Usage();
        }

        if (Hosts.Prepend(Address).OfType<string>().FirstOrDefault(host => !HubSigner.IsHost(host)) is { } wrong)
        {
            throw new SetupException($"'{Names.Shown(wrong)}' is not a host name or an IP address. Leave out scheme and port.");
        }

        if ((IsInit && !Names.IsValid(Subject)) || (Name is not null && !Names.IsValid(Name)))
        {
            throw new SetupException("The name of a cluster or node has at most 63 of a-z, 0-9, '.', '_' and '-'.");
        }

        if (Find("--raft-port") is { } port && !(ushort.TryParse(port, CultureInfo.InvariantCulture, out var number) && number > 0))
        {
            throw new SetupException("--raft-port must be 1 to 65535.");
        }

        if (AuthorityKey is not null && !IsInit)
        {
            throw new SetupException("--authority-key is for init. A hub machine that joins gets the key from the hub.");
        }
    }
}
