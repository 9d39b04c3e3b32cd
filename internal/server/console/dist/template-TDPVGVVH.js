import{a,b,c}from"./chunk-VYIHJBUR.js";import"./chunk-UWU7YD3S.js";export{a as checkEvidence,b as evidenceHtml,c as evidenceKey};
