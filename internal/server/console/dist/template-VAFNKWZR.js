import{a,b,c}from"./chunk-OQHN3T5F.js";import"./chunk-D7V7B32G.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
