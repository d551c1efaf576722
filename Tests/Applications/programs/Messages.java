// SPDX-License-Identifier: Apache-2.0

import com.google.protobuf.DescriptorProtos.FileDescriptorSet;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import io.confluent.kafka.schemaregistry.protobuf.ProtobufSchema;
import io.confluent.kafka.serializers.protobuf.KafkaProtobufDeserializer;
import io.confluent.kafka.serializers.protobuf.KafkaProtobufSerializer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;

/**
 * Serializes an Account.Deposit in several ways, and prints each record with what a consumer reads.
 *
 * <p>Arguments: the registry's URL, a folder with account.proto and its descriptor set.bin, and cases.
 * A case is a topic with flags, separated by commas, or "=" and a record in hex. The flag "parsed"
 * takes the message from the text; otherwise it has protoc's descriptor, as a generated class has.
 */
public class Messages {
    public static void main(String[] arguments) throws Exception {
        Path folder = Path.of(arguments[1]);
        var files = FileDescriptorSet.parseFrom(Files.readAllBytes(folder.resolve("set.bin")));
        var generated = FileDescriptor.buildFrom(files.getFile(0), new FileDescriptor[0])
            .findMessageTypeByName("Account").findNestedTypeByName("Deposit");
        var parsed = new ProtobufSchema(Files.readString(folder.resolve("account.proto")))
            .toDescriptor("Account.Deposit");
        for (String each : List.of(arguments).subList(2, arguments.length)) {
            List<String> flags = List.of(each.split(","));
            Map<String, Object> settings = new HashMap<>(Map.of("schema.registry.url", arguments[0]));
            settings.put("normalize.schemas", flags.contains("normalize"));
            settings.put("auto.register.schemas", !flags.contains("lookup") && !flags.contains("latest"));
            settings.put("use.latest.version", flags.contains("latest"));
            try (var serializer = new KafkaProtobufSerializer<Message>();
                var deserializer = new KafkaProtobufDeserializer<Message>()) {
                serializer.configure(settings, false);
                deserializer.configure(Map.of("schema.registry.url", arguments[0]), false);
                var type = flags.contains("parsed") ? parsed : generated;
                byte[] record = each.startsWith("=")
                    ? HexFormat.of().parseHex(each.substring(1))
                    : serializer.serialize(flags.get(0),
                        DynamicMessage.newBuilder(type).setField(type.findFieldByName("cents"), 5L).build());
                Message read = deserializer.deserialize("any", record);
                System.out.println(HexFormat.of().formatHex(record) + " " + read.getDescriptorForType().getName());
            } catch (RuntimeException refusal) {
                System.out.println("refused " + refusal.getCause());
            }
        }
    }
}
