-- Wireshark dissector for rialto's order entry and its feed of every order. docs/capture.md shows how to use it.
-- A field is "name offset bytes form". src/base/wire/dissector.rs writes the tables from the definitions of the messages.

-- generated: begin
local HEADER = "session 0 10 Text, sequence 10 8 Number, count 18 2 Number"
local OWN = {
    L = { "Login", "version 1 1 Number, flags 2 1 Number, user 4 6 Text, wanted 12 10 Text, next_report 22 8 Number, dead_time_ms 30 2 Number, time 32 8 Number, client_nonce 40 16 Bytes, server_nonce 56 16 Bytes, hmac 72 32 Bytes, zero 3 1 Filler, zero_too 10 2 Filler" },
    H = { "Challenge", "server_nonce 1 16 Bytes" },
    A = { "Accepted", "version 1 1 Number, flags 2 1 Number, token 4 10 Text, downstream 14 10 Text, next_report 24 8 Number, applied 32 8 Number, next_urn 40 4 Number, dead_time_ms 44 2 Number, epoch 48 4 Number, generation 52 4 Number, client_nonce 56 16 Bytes, hmac 72 32 Bytes, zero 3 1 Filler, zero_too 46 2 Filler" },
    J = { "Refused", "code 1 1 Text, epoch 4 4 Number, client_nonce 8 16 Bytes, zero 2 2 Filler" },
    K = { "Applied", "applied 1 8 Number, next_report 9 8 Number, epoch 17 4 Number" },
    W = { "Allowance", "epoch 1 4 Number, rate 5 4 Number, burst 9 4 Number, session_rate 13 4 Number, session_burst 17 4 Number, wait_max_ms 21 4 Number" },
}
local INBOUND = {
    O = { "Enter", "urn 1 4 Number, side 5 1 Text, quantity 6 4 Number, symbol 10 8 Text, price 18 8 Price, tif 26 1 Text, display 27 1 Text, capacity 28 1 Text, iso 29 1 Text, cross 30 1 Text, cl_ord_id 31 14 Text" },
    U = { "Replace", "old_urn 1 4 Number, urn 5 4 Number, quantity 9 4 Number, price 13 8 Price, tif 21 1 Text, display 22 1 Text, iso 23 1 Text, cl_ord_id 24 14 Text" },
    X = { "Cancel", "urn 1 4 Number, quantity 5 4 Number" },
    Q = { "Query", "" },
    o = { "LateEnter", "urn 1 4 Number, side 5 1 Text, quantity 6 4 Number, symbol 10 8 Text, price 18 8 Price, tif 26 1 Text, display 27 1 Text, capacity 28 1 Text, iso 29 1 Text, cross 30 1 Text, cl_ord_id 31 14 Text" },
    u = { "LateReplace", "old_urn 1 4 Number, urn 5 4 Number, quantity 9 4 Number, price 13 8 Price, tif 21 1 Text, display 22 1 Text, iso 23 1 Text, cl_ord_id 24 14 Text" },
    C = { "MassCancel", "urn 1 4 Number, firm 5 4 Text, symbol 9 8 Text" },
    D = { "Disable", "urn 1 4 Number, firm 5 4 Text" },
    E = { "Enable", "urn 1 4 Number, firm 5 4 Text" },
    F = { "BalanceQuery", "account 1 4 Text, symbol 5 8 Text" },
    Y = { "SymbolQuery", "symbol 1 8 Text, price 9 8 Price" },
}
local OUTBOUND = {
    S = { "SystemEvent", "timestamp 1 8 Number, code 9 1 Text" },
    A = { "Accepted", "timestamp 1 8 Number, urn 9 4 Number, side 13 1 Text, quantity 14 4 Number, symbol 18 8 Text, price 26 8 Price, tif 34 1 Text, display 35 1 Text, order_ref 36 8 Number, capacity 44 1 Text, iso 45 1 Text, cross 46 1 Text, state 47 1 Text, cl_ord_id 48 14 Text" },
    U = { "Replaced", "timestamp 1 8 Number, old_urn 9 4 Number, urn 13 4 Number, side 17 1 Text, quantity 18 4 Number, symbol 22 8 Text, price 30 8 Price, tif 38 1 Text, display 39 1 Text, order_ref 40 8 Number, capacity 48 1 Text, iso 49 1 Text, cross 50 1 Text, state 51 1 Text, cl_ord_id 52 14 Text" },
    C = { "Canceled", "timestamp 1 8 Number, urn 9 4 Number, decrement 13 4 Number, reason 17 1 Text" },
    E = { "Executed", "timestamp 1 8 Number, urn 9 4 Number, quantity 13 4 Number, price 17 8 Price, liquidity 25 1 Text, match_number 26 8 Number" },
    J = { "Rejected", "timestamp 1 8 Number, urn 9 4 Number, reason 13 2 Number, cl_ord_id 15 14 Text" },
    I = { "CancelRefused", "timestamp 1 8 Number, urn 9 4 Number" },
    Q = { "QueryResponse", "timestamp 1 8 Number, next_urn 9 4 Number" },
    N = { "NotApplied", "timestamp 1 8 Number, from 9 8 Number, count 17 4 Number" },
    R = { "Restated", "timestamp 1 8 Number, urn 9 4 Number, reason 13 1 Text" },
    B = { "Broken", "timestamp 1 8 Number, urn 9 4 Number, match_number 13 8 Number, reason 21 1 Text, cl_ord_id 22 14 Filler" },
    F = { "Balance", "timestamp 1 8 Number, refused 9 2 Number, account 11 4 Text, symbol 15 8 Text, cash 23 8 Price, cash_held 31 8 Price, shares 39 8 Number, shares_held 47 8 Number" },
    Y = { "SymbolInfo", "timestamp 1 8 Number, refused 9 2 Number, symbol 11 8 Text, lot 19 4 Number, price 23 8 Price, tick 31 8 Price, tick_from 39 8 Price, tick_to 47 8 Price, price_min 55 8 Price, price_max 63 8 Price, trade_min 71 8 Price, trade_max 79 8 Price" },
    X = { "MassCancel", "timestamp 1 8 Number, urn 9 4 Number, firm 13 4 Text, symbol 17 8 Text" },
    G = { "Disable", "timestamp 1 8 Number, urn 9 4 Number, firm 13 4 Text" },
    K = { "Enable", "timestamp 1 8 Number, urn 9 4 Number, firm 13 4 Text" },
}
local FEED = {
    S = { "System", "locate 1 2 Number, tracking 3 2 Number, timestamp 5 6 Number, code 11 1 Text" },
    R = { "Directory", "locate 1 2 Number, tracking 3 2 Number, timestamp 5 6 Number, symbol 11 8 Text, market_category 19 1 Text, financial_status 20 1 Text, round_lot 21 4 Number, round_lots_only 25 1 Text, issue_class 26 1 Text, issue_sub_type 27 2 Text, authenticity 29 1 Text, short_sale_threshold 30 1 Text, ipo 31 1 Text, luld_tier 32 1 Text, etp 33 1 Text, etp_leverage 34 4 Number, inverse 38 1 Text" },
    H = { "TradingAction", "locate 1 2 Number, tracking 3 2 Number, timestamp 5 6 Number, symbol 11 8 Text, state 19 1 Text, reason 21 4 Text, reserved 20 1 Filler" },
    A = { "Add", "locate 1 2 Number, tracking 3 2 Number, timestamp 5 6 Number, order_ref 11 8 Number, side 19 1 Text, quantity 20 4 Number, symbol 24 8 Text, price 32 4 Price" },
    E = { "Executed", "locate 1 2 Number, tracking 3 2 Number, timestamp 5 6 Number, order_ref 11 8 Number, quantity 19 4 Number, match_number 23 8 Number" },
    C = { "ExecutedAt", "locate 1 2 Number, tracking 3 2 Number, timestamp 5 6 Number, order_ref 11 8 Number, quantity 19 4 Number, match_number 23 8 Number, printable 31 1 Text, price 32 4 Price" },
    X = { "Canceled", "locate 1 2 Number, tracking 3 2 Number, timestamp 5 6 Number, order_ref 11 8 Number, quantity 19 4 Number" },
    D = { "Deleted", "locate 1 2 Number, tracking 3 2 Number, timestamp 5 6 Number, order_ref 11 8 Number" },
    U = { "Replaced", "locate 1 2 Number, tracking 3 2 Number, timestamp 5 6 Number, old_ref 11 8 Number, order_ref 19 8 Number, quantity 27 4 Number, price 31 4 Price" },
    P = { "HiddenTrade", "locate 1 2 Number, tracking 3 2 Number, timestamp 5 6 Number, order_ref 11 8 Number, side 19 1 Text, quantity 20 4 Number, symbol 24 8 Text, price 32 4 Price, match_number 36 8 Number" },
    Q = { "CrossTrade", "locate 1 2 Number, tracking 3 2 Number, timestamp 5 6 Number, shares 11 8 Number, symbol 19 8 Text, price 27 4 Price, match_number 31 8 Number, cross 39 1 Text" },
    B = { "BrokenTrade", "locate 1 2 Number, tracking 3 2 Number, timestamp 5 6 Number, match_number 11 8 Number" },
    I = { "Imbalance", "locate 1 2 Number, tracking 3 2 Number, timestamp 5 6 Number, paired 11 8 Number, surplus 19 8 Number, direction 27 1 Text, symbol 28 8 Text, far_price 36 4 Price, near_price 40 4 Price, reference_price 44 4 Price, cross 48 1 Text, variation 49 1 Text" },
    J = { "Collars", "locate 1 2 Number, tracking 3 2 Number, timestamp 5 6 Number, symbol 11 8 Text, reference 19 4 Price, upper 23 4 Price, lower 27 4 Price, extension 31 4 Number" },
    V = { "BreakerLevels", "locate 1 2 Number, tracking 3 2 Number, timestamp 5 6 Number, level_1 11 8 Number, level_2 19 8 Number, level_3 27 8 Number" },
    W = { "BreakerReached", "locate 1 2 Number, tracking 3 2 Number, timestamp 5 6 Number, level 11 1 Text" },
    Y = { "ShortTest", "locate 1 2 Number, tracking 3 2 Number, timestamp 5 6 Number, symbol 11 8 Text, action 19 1 Text" },
    K = { "NextAuction", "locate 1 2 Number, tracking 3 2 Number, timestamp 5 6 Number, symbol 11 8 Text, seconds 19 4 Number, qualifier 23 1 Text, price 24 4 Price" },
}
local TAGS = {
    [1] = "SecondaryOrdRefNum", [2] = "Firm", [3] = "MinQty", [4] = "CustomerType", [5] = "MaxFloor", [6] = "PriceType", [7] = "PegOffset", [9] = "DiscretionPrice", [10] = "DiscretionPriceType", [11] = "DiscretionPegOffset", [12] = "PostOnly", [13] = "RandomReserves", [14] = "Route", [15] = "ExpireTime", [16] = "TradeNow", [17] = "HandleInst", [18] = "BboWeightIndicator", [22] = "DisplayQuantity", [23] = "DisplayPrice", [24] = "GroupId", [25] = "SharesLocated", [26] = "LocateBroker", [27] = "Side", [28] = "UserRefIndex", [29] = "AiqStrategy", [30] = "AiqGroupId", [200] = "RefusedReplace", [201] = "Origin", [202] = "StopPrice", [203] = "LastDate", [204] = "KeepOld",
}
-- generated: end

local HEADER_BYTES, MAC_BYTES, END_OF_SESSION = 20, 8, 0xFFFF
local TAG_FORMS = { [2] = "Text", [12] = "Text", [27] = "Text", [29] = "Text", [30] = "Text", [202] = "Price", [204] = "Text" }
local ORIGIN_TAG = 201

local rialto = Proto("rialto", "rialto")
rialto.prefs.gateway = Pref.range("Gateway ports", "9001", "UDP ports of order entry", 65535)
rialto.prefs.feed = Pref.range("Feed ports", "9101-9103", "UDP ports of lines A and B, and of repair", 65535)

local fields = {}
local MAKERS = { Number = ProtoField.uint64, Price = ProtoField.double, Text = ProtoField.string }

-- Declares a field. Returns a function that adds a range of bytes to a tree as that field.
local function field(name, label, form)
    local declared = (MAKERS[form] or ProtoField.bytes)("rialto." .. name, label)
    fields[#fields + 1] = declared
    return function(tree, range)
        if form == "Price" then return tree:add(declared, range, range:uint64():tonumber() / 10000) end
        if form == "Number" then return tree:add(declared, range, range:uint64()) end
        return tree:add(declared, range)
    end
end

local function layout(prefix, text)
    local found = { size = 1 }
    for name, offset, bytes, form in text:gmatch("([%w_]+) (%d+) (%d+) (%a+)") do
        offset, bytes = tonumber(offset), tonumber(bytes)
        found[#found + 1] = { offset = offset, bytes = bytes, add = field(prefix .. name, name, form) }
        found.size = math.max(found.size, offset + bytes)
    end
    table.sort(found, function(a, b) return a.offset < b.offset end)
    return found
end

for prefix, messages in pairs({ own = OWN, order = INBOUND, report = OUTBOUND, feed = FEED }) do
    for _, message in pairs(messages) do
        message.layout = layout(prefix .. "." .. message[1]:lower() .. ".", message[2])
    end
end
local header, add, tags = layout("", HEADER), {}, {}
for name, form in pairs({
    length = "Number", type = "Text", appendage_length = "Number", tag_length = "Number", tag_number = "Number",
    id_length = "Number", client_id = "Text", key_name = "Text", mac = "Bytes", unknown = "Bytes",
}) do add[name] = field(name, name, form) end
for number, name in pairs(TAGS) do tags[number] = field("tag." .. name:lower(), name, TAG_FORMS[number] or "Number") end
rialto.fields = fields

local function add_all(tree, bytes, found)
    for _, one in ipairs(found) do one.add(tree, bytes(one.offset, one.bytes)) end
end

local function add_tag(tree, number, value)
    if number == ORIGIN_TAG and value(0, 1):uint() < value:len() then
        local id_end = 1 + value(0, 1):uint()
        add.id_length(tree, value(0, 1))
        if id_end > 1 then add.client_id(tree, value(1, id_end - 1)) end
        if id_end < value:len() then add.key_name(tree, value(id_end)) end
    else
        (value:len() <= 8 and tags[number] or add.unknown)(tree, value)
    end
end

-- Adds the appendage that begins at `at`. Returns where its last whole tag ends.
local function add_appendage(tree, block, at)
    add.appendage_length(tree, block(at, 2))
    at = at + 2
    while at + 2 <= block:len() do
        local length = block(at, 1):uint()
        if length < 2 or at + 1 + length > block:len() then break end
        add.tag_length(tree, block(at, 1))
        add.tag_number(tree, block(at + 1, 1))
        add_tag(tree, block(at + 1, 1):uint(), block(at + 2, length - 1))
        at = at + 1 + length
    end
    return at
end

-- Adds a block with its length field. Returns the name of its message.
local function add_block(tree, whole, messages)
    local block = whole:len() > 2 and whole(2)
    local message = block and messages[block(0, 1):string()]
    if message and block:len() < message.layout.size then message = nil end
    local name, at = message and message[1] or "Unknown", 0
    tree = tree:add(whole, name)
    add.length(tree, whole(0, 2))
    if message then
        add.type(tree, block(0, 1))
        add_all(tree, block, message.layout)
        at = message.layout.size
        if (messages == INBOUND or messages == OUTBOUND) and at + 2 <= block:len() then at = add_appendage(tree, block, at) end
    end
    if block and at < block:len() then add.unknown(tree, block(at)) end
    return name
end

local function has(ranges, port)
    for first, last in ranges:gmatch("(%d+)%-?(%d*)") do
        if port >= tonumber(first) and port <= (tonumber(last) or tonumber(first)) then return true end
    end
    return false
end

function rialto.dissector(packet, info, root)
    if packet:len() < HEADER_BYTES then return 0 end
    local tree, count, at, names = root:add(rialto, packet()), packet(18, 2):uint(), HEADER_BYTES, {}
    local messages = has(rialto.prefs.gateway, info.dst_port) and INBOUND or has(rialto.prefs.gateway, info.src_port) and OUTBOUND or FEED
    if messages ~= FEED and packet(10, 8):uint64() == UInt64(0) then messages = OWN end
    add_all(tree, packet, header)
    -- A request has no blocks. With a MAC it has the length of one block of 6 bytes, which no message has.
    local is_bare = packet:len() == at or messages ~= FEED and packet:len() == at + MAC_BYTES
    while not is_bare and #names < count and at + 2 <= packet:len() and at + 2 + packet(at, 2):uint() <= packet:len() do
        local length = 2 + packet(at, 2):uint()
        names[#names + 1] = add_block(tree, packet(at, length), messages)
        at = at + length
    end
    if at < packet:len() then
        (messages ~= FEED and packet:len() == at + MAC_BYTES and add.mac or add.unknown)(tree, packet(at))
    end
    local bare = count == 0 and "Heartbeat" or count == END_OF_SESSION and "End of session" or "Request"
    info.cols.protocol, info.cols.info = "rialto", is_bare and bare or table.concat(names, ", ")
end

local ports = DissectorTable.get("udp.port")
function rialto.init()
    ports:remove_all(rialto)
    ports:add(rialto.prefs.gateway .. "," .. rialto.prefs.feed, rialto)
end
