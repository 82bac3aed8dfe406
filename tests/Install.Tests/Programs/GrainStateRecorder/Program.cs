using System.Collections;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Serialization;
using Quicksilver.Client.Tests;

// Prints a state for each public type, shape and format. Released/record-grain-state.sh builds it with the assemblies of a release.
var stillPublic = args.SelectMany(File.ReadLines).Select(line => line.Replace("<TRow>", "`1").Replace("<T>", "`1")).ToHashSet();
var types = Directory.GetFiles(AppContext.BaseDirectory, "Quicksilver.*.dll")
    .SelectMany(file => System.Reflection.Assembly.LoadFrom(file).ExportedTypes)
    .Where(type => type is not ({ IsInterface: true } or { IsAbstract: true, IsSealed: true }))
    .Where(type => stillPublic.Contains(type.FullName!.Replace('+', '.')))
    .Where(type => type.IsValueType || type.GetMethod("<Clone>$") is not null
        || Storage.Silo.GetRequiredService<Serializer>().CanSerialize(Storage.Close(type)))
    .OrderBy(type => type.FullName, StringComparer.Ordinal);

foreach (var declared in types)
{
    var type = Storage.Close(declared);
    foreach (var shape in new[] { "alone", "list", "array", "dictionary", "object", "list in object" })
    {
        foreach (var format in Storage.Formats.Keys)
        {
            try
            {
                var field = Storage.FieldOf(shape, type);
                var stored = Storage.Store(format, field, Sample(shape, type));
                Console.WriteLine(
                    string.Join('\t', declared.FullName, shape, format, Convert.ToBase64String(stored), Storage.Load(format, field, stored)));
            }
            catch (Exception e)
            {
                Console.Error.WriteLine($"The release itself fails with {declared}, {shape}, {format}: {e.GetBaseException().Message}");
            }
        }
    }
}

static object Sample(string shape, Type type)
{
    var value = type == typeof(Quicksilver.Model.QuicksilverException)
        ? new Quicksilver.Model.QuicksilverException(Enum.GetValues<Quicksilver.Model.QuicksilverErrorCode>()[^1], "text")
        : new Samples([.. "grün"u8]).Of(type)!;
    var array = Array.CreateInstance(type, 1);
    array.SetValue(value, 0);
    switch (shape)
    {
        case "array":
            return array;
        case "list" or "list in object":
            return Activator.CreateInstance(Storage.FieldOf("list", type), [array])!;
        case "dictionary":
            var dictionary = (IDictionary)Activator.CreateInstance(Storage.FieldOf(shape, type))!;
            dictionary["a"] = value;
            return dictionary;
        default:
            return value;
    }
}
