using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Serialization;
using Quicksilver.Core;
using Quicksilver.Model;

namespace Quicksilver.Client;

/// <summary>Gives Core its calls through Orleans gateways. <see cref="OrleansTransport"/> creates it by its name.</summary>
internal sealed class GatewayTransport : IOrleansTransport, ICallContext
{
    public ICallContext CallContext => this;

    public IGatewayDialer CreateDialer(GatewayLinkOptions options, TimeProvider time, ILoggerFactory loggers) =>
        new GatewayDialer(options, time, loggers);

    public IWriteLink CreateWriteLink(
        ILink reads, GatewayLinkOptions options, Func<HistoryId> newest, TimeProvider time, ILoggerFactory loggers) =>
        new WriteLink(reads, options, time, loggers) { Newest = newest };

    public void AddTo(IServiceCollection services)
    {
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ITypeConverter, WrittenTypeNames>());
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<OrleansJsonSerializerOptions>, WrittenTypeNames>());

        // A grain that lets our exception pass must be able to send its inner exceptions too.
        services.Configure<ExceptionSerializationOptions>(exceptions => exceptions.SupportedNamespacePrefixes.UnionWith(["Grpc.Core", "Quicksilver"]));
    }

    string? ICallContext.Find(string name) => RequestContext.Get(name) as string;

    void ICallContext.Set(string name, string? value)
    {
        if (value is null)
        {
            RequestContext.Remove(name);
        }
        else
        {
            RequestContext.Set(name, value);
        }
    }

    void ICallContext.Clear() => RequestContext.Clear();
}
