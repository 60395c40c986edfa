-- The requests of `npm run bench -- http`: `wrk --script requests.lua URL -- kvorum|etcd put|get`. Both stores get the same keys and
-- values, in turn, and both read linearizably.
local KEYS = 1000
local VALUE = string.rep("x", 100)
local ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"

local function base64(text)
  return (text:gsub("..?.?", function(group)
    local a, b, c = group:byte(1, 3)
    local bits, digits = a * 65536 + (b or 0) * 256 + (c or 0), ""
    for place = 0, #group do
      local digit = math.floor(bits / 64 ^ (3 - place)) % 64
      digits = digits .. ALPHABET:sub(digit + 1, digit + 1)
    end
    return digits .. string.rep("=", 3 - #group)
  end))
end

local formats = {
  kvorum = {
    put = function(key) return wrk.format("PUT", "/v1/kv/" .. key, nil, VALUE) end,
    get = function(key) return wrk.format("GET", "/v1/kv/" .. key) end,
  },
  etcd = {
    put = function(key)
      return wrk.format("POST", "/v3/kv/put", nil, ('{"key":"%s","value":"%s"}'):format(base64(key), base64(VALUE)))
    end,
    get = function(key) return wrk.format("POST", "/v3/kv/range", nil, ('{"key":"%s"}'):format(base64(key))) end,
  },
}

local requests, sent = {}, 0

function init(args)
  for number = 1, KEYS do requests[number] = formats[args[1]][args[2]]("key-" .. number) end
end

function request()
  sent = sent + 1
  return requests[sent % KEYS + 1]
end

function done(summary, latency)
  local errors = 0
  for _, count in pairs(summary.errors) do errors = errors + count end
  local perSecond = summary.requests / summary.duration * 1e6
  print(('{"perSecond":%f,"p99Ms":%f,"errors":%d}'):format(perSecond, latency:percentile(99) / 1000, errors))
end
