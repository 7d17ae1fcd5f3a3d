// engine SETTINGS STANDARD_DICTIONARY: the stock QuickFIX initiator with one session, between two pipes.
//
// A line of input is a message to send. Each line of output is one of
//   logon, logout
//   received MESSAGE    the engine has checked it by the dictionary of SETTINGS
//   fault TEXT          the engine has rejected a message, or one of the checks below has failed
//
// Beyond the engine's own checks, what comes must pass the standard's dictionary, and what goes must pass that of SETTINGS.
// A line of input that begins with ! is sent without this check.

#include <iostream>
#include <mutex>
#include <quickfix/Application.h>
#include <quickfix/FileStore.h>
#include <quickfix/MessageStore.h>
#include <quickfix/Session.h>
#include <quickfix/SocketInitiator.h>

using FIX::DataDictionary;
using FIX::Message;
using FIX::SessionID;

static void print(const std::string &line) {
    static std::mutex output;
    std::lock_guard<std::mutex> lock(output);
    std::cout << line << std::endl;
}

static const std::string &type(const Message &message) { return message.getHeader().getField(FIX::FIELD::MsgType); }

static void check(const Message &message, const DataDictionary &dictionary, const std::string &name) {
    try {
        dictionary.validate(message);
    } catch (const std::exception &error) {
        print("fault not valid by " + name + " dictionary: " + error.what() + ": " + message.toString());
    }
}

struct Pipes : FIX::NullApplication {
    DataDictionary own, standard;
    bool checks_request = true;

    Pipes(const std::string &own_path, const std::string &standard_path) : own(own_path), standard(standard_path) {}

    void onLogon(const SessionID &) override { print("logon"); }
    void onLogout(const SessionID &) override { print("logout"); }

    void toAdmin(Message &message, const SessionID &) override {
        if (type(message) == "A" && standard.getVersion() == "FIX.4.2") {
            message.setField(FIX::RawDataLength(8));
            message.setField(FIX::RawData("practice"));
        } else if (type(message) == "A") {
            message.setField(FIX::Password("practice"));
        } else if (type(message) == "3") {
            print("fault the engine rejects: " + message.toString());
        }
    }

    void toApp(Message &message, const SessionID &) throw() override {
        if (type(message) == "j") print("fault the engine rejects: " + message.toString());
        if (checks_request) check(Message(message.toString(), own), own, "the venue's");
    }

    void fromAdmin(const Message &message, const SessionID &session) throw() override { fromApp(message, session); }

    void fromApp(const Message &message, const SessionID &) throw() override {
        // SelfMatchPreventionID is of a later version, and FIX 4.2 has no OrderMassCancelReport.
        Message plain = message;
        plain.removeField(2362);
        if (type(message) != "r" || standard.getVersion() != "FIX.4.2") {
            check(Message(plain.toString(), false), standard, "the standard's");
        }
        print("received " + message.toString());
    }
};

int main(int, char **arguments) {
    FIX::SessionSettings settings(arguments[1]);
    SessionID session = *settings.getSessions().begin();
    Pipes pipes(settings.get(session).getString("DataDictionary"), arguments[2]);
    FIX::MemoryStoreFactory memory;
    FIX::FileStoreFactory files(settings);
    auto &store = settings.get(session).has("FileStorePath") ? (FIX::MessageStoreFactory &)files : memory;
    FIX::SocketInitiator initiator(pipes, store, settings);
    initiator.start();
    std::cin.tie(nullptr);
    for (std::string line; std::getline(std::cin, line);) {
        pipes.checks_request = line[0] != '!';
        Message message;
        std::istringstream fields(line.substr(!pipes.checks_request));
        for (std::string field; std::getline(fields, field, '\1');) {
            int tag = std::stoi(field);
            FIX::FieldMap &part = Message::isHeaderField(tag) ? (FIX::FieldMap &)message.getHeader() : message;
            part.setField(tag, field.substr(field.find('=') + 1));
        }
        FIX::Session::sendToTarget(message, session);
    }
    initiator.stop();
}
