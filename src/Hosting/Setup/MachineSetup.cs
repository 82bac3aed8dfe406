using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Hosting;

/// <summary>
/// <c>quicksilver init</c> and <c>quicksilver join</c>. They observe the machine (<see cref="ObservedMachine"/>), decide what it should
/// have (<see cref="SetupPlanner"/>), try that (<see cref="NodeTrial"/>), and apply what differs (<see cref="MachineWriter"/>,
/// <see cref="ServiceSetup"/>).
/// </summary>
internal static class MachineSetup
{
    /// <summary>Runs one of the two commands, or another one that changes the installation. Returns the exit code.</summary>
    public static async Task<int> RunAsync(string[] args, TextWriter output, TextWriter errors, Func<string, string?> variable)
    {
        if (args.Intersect(["--help", "-h", "-?"]).Any())
        {
            await output.WriteLineAsync(
                args[0] switch { "install" => ArchiveInstaller.Help, "uninstall" => Uninstaller.Help, _ => SetupArguments.Help });
            return ExitCode.Ok;
        }

        try
        {
            var installer = new ArchiveInstaller(output, TimeProvider.System);
            switch (args[0])
            {
                case "install":
                    await installer.InstallAsync(args);
                    return ExitCode.Ok;
                case "uninstall":
                    await new Uninstaller(output, TimeProvider.System).RunAsync(args, AdminContext.FindLoginPath(variable));
                    return ExitCode.Ok;
                case NodeTrial.Command:
                    NodeTrial.RunAsService(args);
                    return ExitCode.Ok;
            }

            var (arguments, report) = (new SetupArguments(args), new SetupReport(output, errors));
            var installed = SystemdHost.IsLinuxRoot && arguments.Directory is null ? await installer.InstallForSetupAsync() : null;
            if (installer.HasChangedPrograms)
            {
                report.AddChange("programs");
            }

            await ConvergeAsync(arguments, installed, report, variable, TimeProvider.System);
            report.WriteSummary();
            return ExitCode.Ok;
        }
        catch (Exception e) when (ExitCodeOf(e) is { } code)
        {
            await errors.WriteLineAsync($"quicksilver: {e.Message}");
            return code;
        }
    }

    private static int? ExitCodeOf(Exception e) => e switch
    {
        SetupException setup => setup.ExitCode,
        PortInUseException => ExitCode.PortInUse,
        ConfigurationException or CertificateException or FormatException => ExitCode.Configuration,
        QuicksilverException { Code: QuicksilverErrorCode.AccessDenied } => ExitCode.Configuration,
        QuicksilverException or IOException or UnauthorizedAccessException => ExitCode.Error,
        _ => null,
    };

    /// <param name="installed">The program that will run the node; null for that of this process.</param>
    private static async Task ConvergeAsync(
        SetupArguments arguments, string? installed, SetupReport report, Func<string, string?> variable, TimeProvider time)
    {
        var layout = MachineLayout.Choose(arguments.Directory);
        var login = AdminContext.FindLoginPath(variable);
        if (layout.IsService)
        {
            ServiceFolders.PrepareCertificates(layout.Certificates);
        }

        var machine = ObservedMachine.Read(layout);
        if (layout.IsService && machine is null)
        {
            SystemdService.RequireNoneByHand();
        }

        var wanted = await new SetupPlanner(arguments, layout, TryAsync, report, time).PlanAsync(machine);
        var node = wanted.Name.Name.Value;
        var service = layout.IsService ? new ServiceSetup(node, layout, report, time) : null;
        var writer = new MachineWriter(layout, report, time);
        var rewritesMembers = wanted is { Node.IsHub: true, Hub: not null };
        if (service is not null && machine?.Members.FirstOrDefault(one => one.Name == node) is { } listed)
        {
            await service.RequireSpareAsync(listed, restarts: writer.NeedsRestart(wanted) || rewritesMembers);
        }

        if (service is not null && machine is not null && rewritesMembers)
        {
            // A running member would write its own list of members back.
            await service.StopAsync();
        }

        writer.WriteNode(wanted, isNew: machine is null);
        report.Say($"This machine is {node} of cluster {wanted.Name.Cluster}. Its settings are in {layout.SettingsOf(node)}.");
        if (wanted.Node.IsTranslated && arguments.Address is not null)
        {
            report.Say($"{wanted.Node.Address} is not on an interface of this machine. Other machines must reach it there through NAT.");
        }

        if (machine is not null && wanted.Certificate is not null && !File.Exists(layout.RestartMark))
        {
            report.Say("It has a new certificate, which a running node loads by itself.");
        }

        if (wanted.Node.IsHub)
        {
            writer.WriteAdministrator(wanted, login);
        }

        writer.Complete();
        if (wanted.ApprovingGateways is { } hub)
        {
            await UnfinishedJoin.CorrectAsync(wanted, hub, layout, report, time);
        }

        report.WriteWarnings();
        if (service is not null)
        {
            await service.ApplyAsync(wanted.Node, installed ?? InvokedProgram.ForUnit());
        }
        else
        {
            SayHowToStart(layout, node, installed ?? InvokedProgram.ForShell(), report);
        }

        if (wanted.NextSteps is { } next)
        {
            report.Say(SystemdHost.IsLinuxRoot && variable("SUDO_USER") is not null
                ? next.Replace("  qs ", "  sudo qs ", StringComparison.Ordinal)
                : next);
        }

        async Task TryAsync(PlannedNode planned)
        {
            if (layout.IsService)
            {
                await new ServiceTrial(layout, installed ?? InvokedProgram.ForUnit()).RunAsync(planned);
            }
            else
            {
                planned.TryHere();
            }
        }
    }

    private static void SayHowToStart(MachineLayout layout, string node, string program, SetupReport report)
    {
        if (File.Exists(layout.RestartMark))
        {
            report.Say("If the node is running, it must be restarted.");
            report.AddChange("restart required");
            ServiceUser.Delete(layout.RestartMark);
        }

        report.Say($"Start the node with:\n  {program} --config {Shell.Word(layout.SettingsOf(node))}");
    }
}
