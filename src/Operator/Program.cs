using System.Runtime.InteropServices;
using k8s;
using Quicksilver.Cli;
using Quicksilver.Model;
using Quicksilver.Operator;

using var stop = new CancellationTokenSource();
using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal =>
{
    signal.Cancel = true;
    stop.Cancel();
});
try
{
    switch (args)
    {
        case ["run"]:
            return await InPodAsync(OperatorLoop.RunAsync);
        case ["wait"]:
            return await InPodAsync(StatusWait.RunAsync);
        case ["test", var certificate, var writer, .. var readers]:
            return await InstallationCheck.RunAsync(certificate, writer, readers, stop.Token);
        case ["verify-backup", var backup, var at, var newest, .. var clusters]:
            return await BackupCheck.RunAsync(backup, at, newest, clusters, StandardStreams.OpenOutput(), Console.Error, stop.Token);
        case ["fetch-backup", var volume, var id, var backup, .. var options]:
            return await new RestoreVolume(volume, id).FetchAsync(backup, options, StandardStreams.OpenOutput(), Console.Error);
        case ["switch-volume", var volume, var id]:
            new RestoreVolume(volume, id).Switch();
            return ExitCodes.Ok;
        default:
            await Console.Error.WriteLineAsync("The Helm chart of Quicksilver runs this program. See docs/kubernetes.md.");
            return ExitCodes.Usage;
    }
}
catch (OperationCanceledException) when (stop.IsCancellationRequested)
{
    return args is ["run"] ? ExitCodes.Ok : ExitCodes.Error;
}
catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
{
    await Console.Error.WriteLineAsync(e.Message);
    return ExitCodes.Error;
}

async Task<int> InPodAsync(Func<Spec, KubernetesApi, TimeProvider, CancellationToken, Task> run)
{
    var spec = Spec.Parse(Environment.GetEnvironmentVariable(Spec.Variable));
    var configuration = KubernetesClientConfiguration.InClusterConfig();
    using var client = new Kubernetes(configuration);
    await run(spec, new(client, configuration.Namespace), TimeProvider.System, stop.Token);
    return ExitCodes.Ok;
}
