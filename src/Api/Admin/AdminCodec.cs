using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Quicksilver.Client;
using Quicksilver.Core;

namespace Quicksilver.Api;

/// <summary>Handles the arguments or results of one type, which is known only at run time, with the serializer of grain calls.</summary>
internal abstract class AdminCodec
{
    private static readonly ConcurrentDictionary<Type, AdminCodec> s_known = new();
    private static readonly Lazy<Serializer> s_serializer = new(() =>
    {
        var services = new ServiceCollection();
        SharedSerializer.OfClients.AddTo(services);
        return services.BuildServiceProvider().GetRequiredService<Serializer>();
    });

    public static AdminCodec Of(Type type) =>
        s_known.GetOrAdd(type, static type => (AdminCodec)Activator.CreateInstance(typeof(Typed<>).MakeGenericType(type))!);

    public abstract Payload Write(object? value);

    public abstract object? Read(Payload bytes);

    /// <summary>Awaits what a grain method has returned. A method without a result gives true.</summary>
    public abstract Task<object?> AwaitAsync(object returned);

    /// <summary>What a grain method with this return type returns for an answer.</summary>
    public abstract object Return(Task<Payload> answer, Type type);

    private sealed class Typed<T> : AdminCodec
    {
        public override Payload Write(object? value) => new(s_serializer.Value.SerializeToArray((T)value!));

        public override object? Read(Payload bytes) => s_serializer.Value.Deserialize<T>(bytes.Span);

        public override async Task<object?> AwaitAsync(object returned)
        {
            if (returned is ValueTask done)
            {
                await done.ConfigureAwait(false);
                return true;
            }

            return await (returned is ValueTask<T> value ? value.AsTask() : (Task<T>)returned).ConfigureAwait(false);
        }

        public override object Return(Task<Payload> answer, Type type)
        {
            var result = ReadAsync(answer);
            return type == typeof(ValueTask) ? new ValueTask(result) : type == typeof(ValueTask<T>) ? new ValueTask<T>(result) : result;
        }

        private async Task<T> ReadAsync(Task<Payload> answer) => (T)Read(await answer.ConfigureAwait(false))!;
    }
}
